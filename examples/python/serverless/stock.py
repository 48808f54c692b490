"""A Lambda consumer that receives orders through EventBridge and SQS and deducts each one from the stock exactly once."""

from typing import Any

from aws_lambda_powertools import Logger
from aws_lambda_powertools.utilities.batch import BatchProcessor, EventType, process_partial_response
from aws_lambda_powertools.utilities.batch.types import PartialItemFailureResponse
from aws_lambda_powertools.utilities.data_classes.sqs_event import SQSRecord
from aws_lambda_powertools.utilities.typing import LambdaContext

from outbox import Transaction, is_first_time, transaction

logger = Logger(service="stock")
# For a FIFO queue, use SqsFifoPartialProcessor(skip_group_on_error=True) to preserve order after a failure.
processor = BatchProcessor(event_type=EventType.SQS)


def take_from_stock(tx: Transaction, event: dict[str, Any]) -> None:
    if not is_first_time(tx, "stock", event):
        return
    order = event["data"]
    sql = "UPDATE stock SET available = available - :quantity WHERE sku = :sku"
    if tx.execute(sql, quantity=order["quantity"], sku=order["sku"]) == 0:
        raise LookupError("unknown product")


def cloud_event_in(record: SQSRecord) -> dict[str, Any]:
    # The CloudEvent is the whole body if the relay sent it directly, or is in `detail` if it came through a bus.
    match record.json_body:
        case ({"specversion": _} as event) | {"detail": {"specversion": _} as event}:
            return dict(event)
    raise ValueError("the message has no CloudEvent")


def handle_record(record: SQSRecord, lambda_context: LambdaContext) -> None:
    event: dict[str, Any] = {}
    try:
        event = cloud_event_in(record)
        # Returning would delete the message, although a later release might handle its type.
        if event["type"] != "OrderPlaced":
            raise LookupError("the event's type has no handler")
        transaction(lambda tx: take_from_stock(tx, event), lambda_context)
    except Exception:
        logger.exception("The message returns to the queue", message_id=record.message_id, event_id=event.get("id"))
        raise


def handler(batch: dict[str, Any], context: LambdaContext) -> PartialItemFailureResponse:
    return process_partial_response(event=batch, record_handler=handle_record, processor=processor, context=context)
