-- Counts one batch of the events that erase() would remove. Returns JSON text with these fields:
--   events, undelivered, queued   The counts for this batch. The first two include the rows from
--                                 adopted tables.
--   sample                        Up to 10 event IDs.
--   ids, refused, held            The batch's events and its rows from adopted tables.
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
  v_after    text := p_after;
  v_ids      uuid[];
  v_refused  bigint[] := '{}';
  v_held     bigint[] := '{}';
  v_adopted  integer;
BEGIN
  -- Search the events first, and then the rows from adopted tables. Only a cursor from
  -- find_erasable_rows() has a table field.
  IF CAST(p_after AS json) ->> 'table' IS NULL THEN
    SELECT batch.ids, batch.next_after
    INTO v_ids, v_after
    FROM find_erasable(v_selector, p_after) AS batch;
  END IF;
  IF v_after IS NULL OR CAST(p_after AS json) ->> 'table' IS NOT NULL THEN
    SELECT batch.refused, batch.held, batch.next_after
    INTO v_refused, v_held, v_after
    FROM find_erasable_rows(v_selector, v_after) AS batch;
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
      'after', v_after
    )
    FROM events
    WHERE id = ANY (v_ids)
  );
END $$;

GRANT EXECUTE ON FUNCTION preview_erasure(text, text) TO outbox_operator;
