"""An idempotent SQLAlchemy consumer that counts orders per customer and ignores duplicates.

DATABASE_URL=postgresql+psycopg://... python count_order.py '<message>'
"""

import json
import os
import sys

from sqlalchemy import Engine, create_engine, text

# On MySQL: INSERT IGNORE INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES (:consumer, :id, :replay)
FIRST_TIME = text(
    "INSERT INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES (:consumer, :id, :replay)"
    " ON CONFLICT DO NOTHING"
)
COUNT = text("UPDATE customers SET orders = orders + 1 WHERE name = :name")


def handle(engine: Engine, message: str) -> None:
    event = json.loads(message)
    with engine.begin() as connection:
        record = {"consumer": "order-counter", "id": event["id"], "replay": event.get("replayid", "")}
        inserted = connection.execute(FIRST_TIME, record)
        if inserted.rowcount == 1:
            connection.execute(COUNT, {"name": event["data"]["customer"]})


if __name__ == "__main__":
    engine = create_engine(os.environ["DATABASE_URL"])
    for message in sys.argv[1:]:
        handle(engine, message)
