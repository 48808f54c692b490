-- Whether this outbox grants privileges to the roles that all outboxes in the cluster share. It
-- always grants them to its own roles.
ALTER TABLE meta ADD COLUMN shared_roles boolean NOT NULL DEFAULT true;
