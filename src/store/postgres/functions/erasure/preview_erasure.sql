-- Counts one batch of the events that erase() would remove. Returns JSON text with these fields:
--   events, undelivered, queued   The counts for this batch. The first two include the rows from
--                                 adopted tables.
--   sample                        Up to 10 event IDs.
--   ids, refused, held            The batch's events and its rows from adopted tables.
--   partial                       The ids, refused and held that are partial matches, even if the
--                                 selector keeps them, and the audit entries with a partial match.
--   after                         The next call's p_after, or null after the last batch.
--
-- For the first call, specify null for p_after.
--
-- Don't grant this function to the outbox_eraser role. A caller could discover what payloads
-- contain by guessing search text.
CREATE OR REPLACE FUNCTION preview_erasure(p_selector text, p_after text)
RETURNS text
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
SET jit = off
AS $$
DECLARE
  v_selector jsonb := read_selector(p_selector);
  v_batch    record := find_matches(v_selector - 'partialMatches', p_after);
  v_ids      uuid[] := v_batch.ids;
  v_refused  bigint[] := COALESCE(v_batch.refused, '{}');
  v_held     bigint[] := COALESCE(v_batch.held, '{}');
  v_partial  record;
  v_adopted  integer;
BEGIN
  -- The fields are null for other selectors.
  SELECT *
  INTO v_partial
  FROM select_partial_matches(v_selector ->> 'value', v_ids, v_refused, v_held, v_batch.sources)
  WHERE v_selector ->> 'by' = 'containing';

  IF v_selector ->> 'partialMatches' = 'keep' THEN
    v_ids := ARRAY(SELECT unnest(v_ids) EXCEPT SELECT unnest(v_partial.ids));
    v_refused := ARRAY(SELECT unnest(v_refused) EXCEPT SELECT unnest(v_partial.refused));
    v_held := ARRAY(SELECT unnest(v_held) EXCEPT SELECT unnest(v_partial.held));
  END IF;
  v_adopted := cardinality(v_refused) + cardinality(v_held);

  RETURN (
    SELECT json_build_object(
      'events', v_adopted + count(*),
      'undelivered', v_adopted + count(*) FILTER (
        WHERE NOT EXISTS (SELECT FROM receipts WHERE event_id = events.id AND outcome = 'delivered' OFFSET 0)
      ),
      'queued', count(*) FILTER (WHERE EXISTS (SELECT FROM queue WHERE event_id = events.id OFFSET 0)),
      'sample', COALESCE((array_agg(id ORDER BY id DESC))[1 : 10], '{}'),
      'ids', array_agg(id),
      'refused', v_refused,
      'held', v_held,
      'partial', json_build_object(
        'ids', v_partial.ids, 'refused', v_partial.refused, 'held', v_partial.held, 'entries', v_batch.entries
      ),
      'after', v_batch.next_after
    )
    FROM events
    WHERE id = ANY (v_ids)
  );
END $$;

GRANT EXECUTE ON FUNCTION preview_erasure(text, text) TO outbox_operator;
