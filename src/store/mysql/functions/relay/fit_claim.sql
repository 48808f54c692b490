-- Trims a list of candidate events to fit in one claim. Sets p_taken to a JSON array of their seq
-- values, or to NULL if no events remain.
--
-- p_candidates is a JSON array of [seq, run, bytes, crashes, ready]. A run is a group of
-- consecutive events with the same ordering key, and the run element is its number. Runs with lower
-- numbers are taken first. To preserve order, each run stops before its first event that isn't
-- ready, and only events with a seq below p_horizon (see reroute_horizon.sql) are taken.
CREATE PROCEDURE outbox.fit_claim(
  p_candidates JSON,
  p_max_bytes INT,
  p_horizon BIGINT,
  p_is_probe BOOLEAN,
  OUT p_taken JSON,
  OUT p_taken_bytes INT
)
READS SQL DATA
BEGIN
  DECLARE c_max_suspects INT DEFAULT 20;

  DECLARE v_all_fit BOOLEAN;

  -- Usually all candidates fit, so check that first to avoid the two sorts below.
  SELECT JSON_ARRAYAGG(seq), SUM(bytes), MIN(is_ready AND crashes = 0 AND seq < p_horizon) AND SUM(bytes) <= p_max_bytes
  INTO p_taken, p_taken_bytes, v_all_fit
  FROM JSON_TABLE(p_candidates, '$[*]' COLUMNS (
    seq BIGINT PATH '$[0]',
    bytes INT PATH '$[2]',
    crashes INT PATH '$[3]',
    is_ready INT PATH '$[4]'
  )) candidate;

  IF NOT v_all_fit THEN
    WITH totals AS (
      SELECT
        seq,
        bytes,
        ROW_NUMBER() OVER claim_so_far AS total_rows,
        SUM(bytes) OVER claim_so_far AS total_bytes,
        MAX(crashes) OVER claim_so_far AS most_crashes,
        MIN(is_ready) OVER run_so_far AS run_is_unbroken
      FROM JSON_TABLE(p_candidates, '$[*]' COLUMNS (
        seq BIGINT PATH '$[0]',
        run BIGINT PATH '$[1]',
        bytes INT PATH '$[2]',
        crashes INT PATH '$[3]',
        is_ready INT PATH '$[4]'
      )) candidate
      WINDOW
        claim_so_far AS (ORDER BY run, seq ROWS UNBOUNDED PRECEDING),
        run_so_far AS (PARTITION BY run ORDER BY seq ROWS UNBOUNDED PRECEDING)
    )
    SELECT JSON_ARRAYAGG(seq), SUM(bytes)
    INTO p_taken, p_taken_bytes
    FROM totals
    WHERE run_is_unbroken
      AND seq < p_horizon
      -- Exempt the first event from the size limit.
      AND (total_rows = 1 OR total_bytes <= p_max_bytes)
      AND total_rows <= CASE
        WHEN (p_is_probe AND most_crashes > 0) OR most_crashes > 1 THEN 1
        WHEN most_crashes = 1 THEN c_max_suspects
        ELSE total_rows
      END;
  END IF;
END
