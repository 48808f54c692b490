-- Removes erased events from the audit entries that changed them. Such an entry also loses the aggregate or the ordering key by
-- which it chose them, whatever the erasure's own selector was. It keeps its count.
CREATE OR REPLACE FUNCTION forget_audited_events(p_ids uuid[])
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  c_nil_id CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
BEGIN
  UPDATE audit
  SET
    event_ids = ARRAY(
      SELECT CASE WHEN listed.id IN (SELECT unnest(p_ids)) THEN c_nil_id ELSE listed.id END
      FROM unnest(event_ids) WITH ORDINALITY AS listed (id, place)
      ORDER BY listed.place
    ),
    (reason, filter) = (
      SELECT COALESCE(redact(reason, own.selector), reason), redact_filter(CAST(filter AS jsonb), own.selector, p_ids)
      FROM jsonb_build_object('pattern', value_pattern(ARRAY[filter ->> 'aggregateId', filter ->> 'orderingKey'], true))
        AS own (selector)
    )
  WHERE event_ids && p_ids;
END $$;
