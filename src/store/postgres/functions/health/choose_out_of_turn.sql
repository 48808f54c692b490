-- Chooses the events that a claim takes before those at the front of a queue: what an operator has sent, and then either probes
-- or up to p_retries events that were rejected before. Apart from probes, it chooses at most p_rows events.
--
-- The caller holds the destination lock, and p_state is its row. It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION choose_out_of_turn(p_state destinations, p_rows integer, p_retries integer, p_leased uuid[])
RETURNS uuid[]
LANGUAGE plpgsql
AS $$
DECLARE
  c_sent           CONSTANT integer := 1;
  c_ordinary       CONSTANT integer := 0;
  c_rejected       CONSTANT integer := -1;
  c_probes         CONSTANT integer := 10;
  c_beside_sent    CONSTANT integer := 2;
  c_narrow_window  CONSTANT integer := 100;
  c_wide_window    CONSTANT integer := 10000;
  v_now            timestamptz := clock_timestamp();
  v_is_probe       boolean := destination_mode(p_state, v_now) <> 'up';
  v_chosen         uuid[];
  v_sent           integer;
  v_retries        integer;
BEGIN
  -- The destination has asked for this backoff, and any one event shows whether it takes events again.
  IF v_is_probe AND p_state.rejections = 0 THEN
    FOR priority IN REVERSE c_sent .. c_rejected LOOP
      v_chosen := choose_heads(p_state, priority, 1, c_narrow_window, p_leased);
      EXIT WHEN v_chosen <> '{}';
    END LOOP;
    RETURN v_chosen;
  END IF;

  v_sent := CASE WHEN v_is_probe THEN greatest(1, p_rows - c_beside_sent) ELSE p_rows END;
  v_chosen := choose_heads(p_state, c_sent, v_sent, v_sent + cardinality(p_leased), p_leased);

  -- What an operator has sent takes the place of most probes, but must not keep new events from being tried.
  IF v_is_probe AND v_chosen <> '{}' THEN
    RETURN v_chosen || choose_heads(p_state, c_ordinary, c_beside_sent, c_wide_window, p_leased);
  END IF;

  -- One probe is left for an event that was rejected before, in case the destination has been fixed for those.
  IF v_is_probe THEN
    v_chosen := choose_heads(p_state, c_ordinary, c_probes - 1, c_wide_window, p_leased);
    RETURN v_chosen || choose_heads(p_state, c_rejected, c_probes - cardinality(v_chosen), c_wide_window, p_leased);
  END IF;

  v_retries := CASE WHEN p_state.retries_paused_until > v_now THEN 0 ELSE least(p_retries, p_rows - cardinality(v_chosen)) END;
  RETURN v_chosen || choose_heads(p_state, c_rejected, v_retries, v_retries + c_narrow_window, p_leased);
END $$;
