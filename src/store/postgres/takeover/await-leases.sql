-- Deletes the rows in outbox_shard, which hold the old relays' leases, once no active leases
-- remain. Without its shard row, a late claim, renewal or settlement has no effect.
LOCK TABLE {{old}}.outbox_shard IN EXCLUSIVE MODE;

DELETE FROM {{old}}.outbox_shard
WHERE NOT EXISTS (SELECT FROM {{old}}.outbox_shard WHERE lease_until > clock_timestamp());

UPDATE {{progress}} SET resume_at = (SELECT max(lease_until) FROM {{old}}.outbox_shard);
