-- Marks events whose seq was allocated without locking their ordering key. Such an event can't be
-- used to raise the key's floor. See raise_key_floors.sql.
ALTER TABLE queue ADD COLUMN requeued boolean NOT NULL DEFAULT false;
