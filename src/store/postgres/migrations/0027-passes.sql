-- record_pass() uses this index to find expired heartbeats without scanning a week of runs.
CREATE INDEX CONCURRENTLY passes_kind ON passes (kind, started_at);
