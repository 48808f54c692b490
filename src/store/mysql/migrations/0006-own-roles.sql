-- Whether this outbox grants privileges to the roles that all outboxes in the cluster share. It
-- always grants them to its own roles.
ALTER TABLE outbox.meta ADD COLUMN shared_roles BOOLEAN NOT NULL DEFAULT TRUE, ALGORITHM=INSTANT
