-- An event whose seq was drawn without the lock of its key cannot be a floor. See functions/raise_key_floors.sql.
ALTER TABLE queue ADD COLUMN requeued boolean NOT NULL DEFAULT false;
