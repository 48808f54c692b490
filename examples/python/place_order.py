"""Writes an order and its event in one transaction using SQLAlchemy, on PostgreSQL or MySQL.

DATABASE_URL=postgresql+psycopg://... python place_order.py
"""

import json
import os

from sqlalchemy import create_engine, text
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, sessionmaker


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)
    customer: Mapped[str]


NEW_EVENT = text("""
    INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, payload)
    VALUES (:event_type, :aggregate_id, :ordering_key, :payload)
""")


def place_order(session: Session, customer: str) -> Order:
    order = Order(customer=customer)
    session.add(order)
    session.flush()  # Assigns the order's ID.
    # Write the event last because its ordering key stays locked until the commit.
    session.execute(NEW_EVENT, {
        "event_type": "OrderCreated",
        "aggregate_id": f"order-{order.id}",
        "ordering_key": f"order-{order.id}",
        "payload": json.dumps({"orderId": order.id, "customer": customer}, ensure_ascii=False),
    })
    return order


if __name__ == "__main__":
    sessions = sessionmaker(create_engine(os.environ["DATABASE_URL"]))

    with sessions.begin() as session:
        place_order(session, "Zoë 📦")

    try:
        with sessions.begin() as session:
            place_order(session, "Zoë 📦")
            raise RuntimeError("the card was refused")
    except RuntimeError:
        pass  # Both the order and its event were rolled back.
