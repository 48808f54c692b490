-- Removes erased events from the audit entries for actions that affected them. If an entry selected
-- its events by aggregate ID or ordering key, that value is also redacted, regardless of the
-- erasure's selector. The entry's event count doesn't change.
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
