-- Counts one batch of the events that erase() would remove. Returns the JSON text {"events", "undelivered", "queued", "sample",
-- "after"}. p_after is null at first, and then the "after" of the call before. That is null at the end.
--
-- The role outbox_eraser must not call this, because guessing texts would reveal what payloads contain.
CREATE OR REPLACE FUNCTION preview_erasure(p_selector text, p_after text)
RETURNS text
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
SET jit = off
AS $$
DECLARE
  v_selector jsonb := read_selector(p_selector);
  v_found    record := find_erasable(v_selector, p_after);
  v_adopted  integer := 0;
BEGIN
  IF v_found.next_after IS NULL THEN
    SELECT cardinality(refused) + cardinality(held)
    INTO v_adopted
    FROM find_adopted_rows(v_selector);
  END IF;

  RETURN (
    SELECT json_build_object(
      'events', v_adopted + count(*),
      'undelivered', v_adopted + count(*) FILTER (
        WHERE NOT EXISTS (SELECT FROM receipts WHERE event_id = events.id AND outcome = 'delivered' OFFSET 0)
      ),
      'queued', count(*) FILTER (WHERE EXISTS (SELECT FROM queue WHERE event_id = events.id OFFSET 0)),
      'sample', COALESCE((array_agg(id ORDER BY id DESC))[1 : 10], '{}'),
      'after', v_found.next_after
    )
    FROM events
    WHERE id = ANY (v_found.ids)
  );
END $$;

GRANT EXECUTE ON FUNCTION preview_erasure(text, text) TO outbox_operator;
