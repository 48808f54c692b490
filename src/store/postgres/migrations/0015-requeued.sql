-- Marks events whose seq was allocated without locking their ordering key. If a claim takes only
-- such events for a key, it doesn't raise the key's floor. See raise_key_floors.sql.
ALTER TABLE queue ADD COLUMN requeued boolean NOT NULL DEFAULT false;
