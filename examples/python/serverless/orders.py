"""The order service: a Lambda function that saves an order and its event in one transaction."""

from typing import Any

from aws_lambda_powertools.utilities.typing import LambdaContext

from outbox import Transaction, transaction, write_event


def place_order(tx: Transaction, order_id: str, sku: str, quantity: int) -> None:
    # The caller chooses the ID, so a retry finds the existing order and doesn't write a second event.
    inserted = tx.execute(
        "INSERT INTO orders (id, sku, quantity) VALUES (CAST(:id AS uuid), :sku, :quantity) ON CONFLICT DO NOTHING",
        id=order_id,
        sku=sku,
        quantity=quantity,
    )
    if inserted == 1:
        payload = {"orderId": order_id, "sku": sku, "quantity": quantity}
        write_event(tx, "OrderPlaced", payload, ordering_key=order_id, aggregate_id=order_id)
        return
    saved = tx.query("SELECT sku, quantity FROM orders WHERE id = CAST(:id AS uuid)", id=order_id)
    if saved != [{"sku": sku, "quantity": quantity}]:
        raise ValueError("this order conflicts with another order")


def handler(order: dict[str, Any], context: LambdaContext) -> dict[str, str]:
    for field, expected in {"orderId": str, "sku": str, "quantity": int}.items():
        if type(order.get(field)) is not expected:
            raise ValueError(f"{field} must be of type {expected.__name__}")
    transaction(lambda tx: place_order(tx, order["orderId"], order["sku"], order["quantity"]), context)
    return {"orderId": order["orderId"]}
