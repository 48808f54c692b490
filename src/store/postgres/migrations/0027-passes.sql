-- record_pass() uses this index to find expired heartbeats without scanning a week of runs.
-- Services don't write to this table, so a plain build is safe. A concurrent build would wait for
-- unrelated transactions.
CREATE INDEX passes_kind ON passes (kind, started_at);
