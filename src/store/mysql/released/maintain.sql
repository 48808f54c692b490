-- Replay, repair and cleanup take turns: one that waited here sees what the other did.
CREATE PROCEDURE outbox.maintain() MODIFIES SQL DATA
  UPDATE meta m SET m.schema_version = m.schema_version
