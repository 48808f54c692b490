"""Tests both functions on the local stack: npx --no-install aurora-outbox-relay local --relays 0 -- pytest"""

import json
import os
import re
import threading
import time
import uuid
from pathlib import Path
from urllib.request import Request, urlopen

import boto3
import pytest
from botocore.config import Config

import orders
import outbox
import stock

sqs = boto3.client("sqs")
QUEUE_URL = os.environ["QUEUE_URL_BUS_TARGET"]


class Context:
    """A fake Lambda context with a default timeout of 30 seconds."""

    def __init__(self, seconds=30):
        self.end = time.monotonic() + seconds

    def get_remaining_time_in_millis(self):
        return int(1000 * (self.end - time.monotonic()))


def control(method, path, body=None):
    request = Request(f"{os.environ['AWS_ENDPOINT_URL']}/_local/{path}", json.dumps(body or {}).encode(), method=method)
    with urlopen(request) as response:
        return json.load(response)


def fail_once(operation, fault, match=None):
    rule = {"service": "rds-data", "operation": operation, "fault": fault, "times": 1}
    control("PUT", "faults", {"rules": [rule | ({"match": match} if match else {})]})


def hits():
    return control("GET", "faults")["rules"][0]["hits"]


def query(sql):
    result = outbox.rds.execute_statement(**outbox.CLUSTER, database=outbox.DATABASE, sql=sql, formatRecordsAs="JSON")
    return json.loads(result.get("formattedRecords", "[]"))


def available():
    return query("SELECT available FROM stock")[0]["available"]


def place(quantity=2, sku="book"):
    order = {"orderId": str(uuid.uuid4()), "sku": sku, "quantity": quantity}
    orders.handler(order, Context())
    return order


def deliver():
    """Runs the relay and returns the SQS records that the consumer would receive."""
    assert control("POST", "invoke/relay")["error"] is None
    messages = sqs.receive_message(QueueUrl=QUEUE_URL, MaxNumberOfMessages=10).get("Messages", [])
    for message in messages:
        sqs.delete_message(QueueUrl=QUEUE_URL, ReceiptHandle=message["ReceiptHandle"])
    return [{"messageId": message["MessageId"], "body": message["Body"]} for message in messages]


def consume(records):
    """Invokes the consumer and returns the IDs of the failed messages."""
    return [failure["itemIdentifier"] for failure in stock.handler({"Records": records}, Context())["batchItemFailures"]]


def event_in(record):
    return json.loads(record["body"])["detail"]


@pytest.fixture(autouse=True)
def shop():
    control("DELETE", "faults")
    query("DROP TABLE IF EXISTS orders, stock")
    # The Data API accepts one statement at a time, so split on semicolons at the end of a line.
    for statement in re.split(r";[ \t]*$", Path(__file__).with_name("schema.sql").read_text(), flags=re.MULTILINE):
        if statement.strip():
            query(statement)
    query("INSERT INTO stock VALUES ('book', 100)")


def test_an_order_is_taken_from_the_stock():
    order = place()
    records = deliver()
    assert [event_in(record)["data"] for record in records] == [order]
    assert consume(records) == []
    assert available() == 98


def test_an_event_is_found_by_the_id_of_its_order():
    order = place()
    [record] = deliver()
    assert query(f"SELECT id FROM outbox.events WHERE aggregate_id = '{order['orderId']}'") == [{"id": event_in(record)["id"]}]


def test_a_misspelt_column_is_named():
    with pytest.raises(outbox.DatabaseError, match='^SQLSTATE 42703: column "skew" does not exist$'):
        outbox.transaction(lambda tx: tx.query("SELECT skew FROM stock WHERE sku = :sku", sku="private"), Context())


def test_a_refused_order_has_no_event():
    with pytest.raises(outbox.DatabaseError, match="^SQLSTATE 23514$"):
        place(quantity=0)
    assert deliver() == []


def test_a_repeated_order_succeeds_but_another_with_its_id_is_refused():
    order = place()
    orders.handler(order, Context())
    with pytest.raises(ValueError, match="another order"):
        orders.handler(order | {"quantity": 3}, Context())
    assert [event_in(record)["data"] for record in deliver()] == [order]


LOST, THROTTLED = {"kind": "drop-reply"}, {"kind": "throttle"}
STEPS = [("BeginTransaction", None), ("CommitTransaction", None)]


@pytest.mark.parametrize("fault", [LOST, THROTTLED], ids=["lost", "throttled"])
@pytest.mark.parametrize(
    ("operation", "match"), [*STEPS, ("ExecuteStatement", "INTO orders"), ("ExecuteStatement", "outbox.events")]
)
def test_an_order_has_one_event_whichever_call_fails(operation, match, fault):
    fail_once(operation, fault, match)
    order = place()
    assert hits() == 1
    assert query("SELECT id FROM orders") == [{"id": order["orderId"]}]
    assert [event_in(record)["data"] for record in deliver()] == [order]


@pytest.mark.parametrize("fault", [LOST, THROTTLED], ids=["lost", "throttled"])
@pytest.mark.parametrize(
    ("operation", "match"), [*STEPS, ("ExecuteStatement", "inbox_events"), ("ExecuteStatement", "UPDATE stock")]
)
def test_an_event_has_one_effect_whichever_call_fails(operation, match, fault):
    place()
    records = deliver()
    fail_once(operation, fault, match)
    assert consume(records) == []
    assert hits() == 1
    assert available() == 98


def test_an_order_waits_for_a_cluster_that_resumes():
    fail_once("BeginTransaction", {"kind": "resuming", "seconds": 1})
    place()
    assert hits() >= 1
    assert len(deliver()) == 1


def test_a_long_wait_for_a_lock_leaves_no_transaction_open():
    place()
    records = deliver()
    other = outbox.Transaction()
    other.execute("UPDATE stock SET available = 50")
    threading.Timer(outbox.TIMEOUT_SECONDS + 2, other.commit).start()
    assert consume(records) == []
    assert available() == 48


def test_a_connection_that_ends_during_a_statement_leaves_no_transaction_open(monkeypatch):
    place()
    records = deliver()
    other = outbox.Transaction()
    other.execute("UPDATE stock SET available = 50")
    threading.Timer(2, other.commit).start()
    monkeypatch.setattr(outbox, "rds", boto3.client("rds-data", config=outbox.rds.meta.config.merge(Config(read_timeout=1))))
    assert consume(records) == []
    assert available() == 48


def test_a_duplicate_has_no_second_effect():
    place()
    control("PUT", "faults", {"rules": [{"service": "events", "operation": "PutEvents", "fault": LOST, "times": 1}]})
    records = []
    for _ in range(50):
        records += deliver()
        if len(records) == 2:
            break
        time.sleep(0.2)
    assert len(records) == 2
    assert event_in(records[0])["id"] == event_in(records[1])["id"]
    assert consume(records) == []
    assert available() == 98


def test_only_the_failing_message_returns_and_it_succeeds_later(caplog):
    place(quantity=500)
    place(quantity=2)
    records = deliver()
    [large] = [record for record in records if event_in(record)["data"]["quantity"] == 500]
    assert consume(records) == [large["messageId"]]
    assert available() == 98
    assert [(line.event_id, str(line.exc_info[1])) for line in caplog.records] == [(event_in(large)["id"], "SQLSTATE 23514")]

    query("UPDATE stock SET available = 500")
    assert consume([large]) == []
    assert available() == 0


def test_a_message_without_a_cloud_event_returns(caplog):
    place()
    [record] = deliver()
    payload = {"id": "private", "type": "express"}
    bodies = {"from a queue": payload, "from a bus": {"detail": payload}, "text": {"detail": "private"}}
    others = [{"messageId": name, "body": json.dumps(body)} for name, body in bodies.items()]
    assert consume([record, *others]) == list(bodies)
    assert [(line.message_id, line.event_id) for line in caplog.records] == [(name, None) for name in bodies]


def test_a_message_with_an_unhandled_type_returns():
    place()
    [record] = deliver()
    other = {"messageId": "other", "body": json.dumps(event_in(record) | {"type": "OrderCanceled"})}
    assert consume([record, other]) == ["other"]


def test_the_original_has_no_effect_after_its_replay():
    place()
    [record] = deliver()
    assert consume([record | {"body": json.dumps(event_in(record) | {"replayid": "again"})}]) == []
    assert consume([record]) == []
    assert available() == 98


def test_an_event_with_a_header_named_detail_is_no_envelope():
    place()
    [record] = deliver()
    assert consume([record | {"body": json.dumps(event_in(record) | {"detail": "gift"})}]) == []
    assert available() == 98


def test_the_inbox_refuses_an_envelope():
    place()
    [record] = deliver()
    with pytest.raises(ValueError, match="CloudEvent"):
        outbox.transaction(lambda tx: outbox.is_first_time(tx, "stock", json.loads(record["body"])), Context())


def test_a_transaction_fails_although_its_error_was_caught():
    def work(tx):
        outbox.write_event(tx, "OrderPlaced", {})
        with pytest.raises(outbox.DatabaseError):
            tx.execute("UPDATE stock SET available = -1")

    with pytest.raises(outbox.DatabaseError, match="23514"):
        outbox.transaction(work, Context())


def test_a_query_sees_the_changes_of_its_transaction():
    def work(tx):
        tx.execute("UPDATE stock SET available = 7")
        return tx.query("SELECT available, :flag AS flag FROM stock WHERE sku = :sku", flag=True, sku="book")

    assert outbox.transaction(work, Context()) == [{"available": 7, "flag": True}]


def test_a_refused_parameter_is_not_quoted():
    with pytest.raises(TypeError, match="^a parameter is a float: pass a string, and cast it in the SQL$"):
        outbox.transaction(lambda tx: tx.query("SELECT :price AS price", price=19.9), Context())


@pytest.mark.parametrize(("field", "value"), [("quantity", 1.5), ("quantity", True), ("sku", 7)])
def test_a_request_with_a_wrong_type_is_rejected(field, value):
    with pytest.raises(ValueError, match=f"^{field} must be of type"):
        place(**{field: value})


def test_a_transaction_gives_up_before_the_function_ends():
    control("PUT", "faults", {"rules": [{"service": "rds-data", "fault": THROTTLED}]})
    context = Context(seconds=2 * outbox.TIMEOUT_SECONDS + 1)
    with pytest.raises(outbox.DatabaseError, match="Throttling"):
        outbox.transaction(lambda tx: None, context)
    assert context.get_remaining_time_in_millis() > 0
