-- Discards up to p_max_rows events that failed more than p_retention_seconds ago, using the same
-- action as an operator. Returns the number of discarded events. Call it until it returns 0.
CREATE OR REPLACE FUNCTION discard_failed(p_retention_seconds bigint, p_max_rows integer)
RETURNS bigint
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  v_cutoff timestamptz := clock_timestamp() - p_retention_seconds * interval '1 second';
  v_ids    uuid[];
  v_filter json;
BEGIN
  -- Find the IDs using the index of failed events. A filter without IDs would read the whole
  -- backlog.
  v_ids := ARRAY(
    SELECT event_id
    FROM queue
    WHERE failed_at < v_cutoff
    ORDER BY failed_at
    LIMIT p_max_rows
  );

  IF cardinality(v_ids) = 0 THEN
    RETURN 0;
  END IF;

  v_filter := json_build_object('ids', v_ids, 'status', 'failed', 'untilMs', ceil(extract(epoch FROM v_cutoff) * 1000));
  RETURN act('discard', CAST(v_filter AS text), p_max_rows, 'cleanup', 'past failedRetentionDays', gen_random_uuid());
END $$;

GRANT EXECUTE ON FUNCTION discard_failed(bigint, integer) TO outbox_cleanup;
