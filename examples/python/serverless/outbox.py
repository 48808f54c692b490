"""Transactions, events and the inbox through the RDS Data API, on Aurora PostgreSQL. Copy this file, and change it as you like."""

import json
import os
import random
import re
import time
from collections.abc import Callable
from typing import Any, TypeVar

import boto3
from aws_lambda_powertools.utilities.typing import LambdaContext
from botocore.config import Config
from botocore.exceptions import ClientError, ConnectionError, HTTPClientError

Result = TypeVar("Result")
Value = str | int | bool | None

CLUSTER = {"resourceArn": os.environ["OUTBOX_CLUSTER_ARN"], "secretArn": os.environ["OUTBOX_SECRET_ARN"]}
DATABASE = os.environ["OUTBOX_DATABASE"]
TIMEOUT_SECONDS = 5

# By default, boto3 resends a statement whose response was lost, and the statement then runs twice.
timeouts = Config(connect_timeout=2, read_timeout=TIMEOUT_SECONDS)
rds = boto3.client("rds-data", config=timeouts.merge(Config(retries={"total_max_attempts": 1})))
# A rollback may run twice. If it did not arrive, the transaction would keep its locks for three minutes.
retrying_rds = boto3.client("rds-data", config=timeouts.merge(Config(retries={"mode": "standard"})))
# The Data API refuses a rollback while a statement runs, so the database must give up before boto3 does.
SET_TIMEOUTS = (
    f"SELECT set_config('lock_timeout', '{TIMEOUT_SECONDS - 2}s', true),"
    f" set_config('statement_timeout', '{TIMEOUT_SECONDS - 1}s', true)"
)

TRANSIENT_ERRORS = {
    "DatabaseResumingException",
    "StatementTimeoutException",
    "ThrottlingException",
    "TransactionNotFoundException",
}
TRANSIENT_SQLSTATES = {"40001", "40P01", "55P03"}  # a serialization failure, a deadlock and a lock timeout
# These say that a column, a table, a function or a permission is missing. Their messages have names, and no values.
NAMING_SQLSTATES = {"42703", "42P01", "42883", "42501"}


class DatabaseError(Exception):
    """Names a failure without the database's message, if that can quote a payload."""

    def __init__(self, name: str, *, is_transient: bool) -> None:
        super().__init__(name)
        self.is_transient = is_transient


def call(operation: Callable[..., Any], **arguments: Any) -> Any:
    try:
        return operation(**CLUSTER, **arguments)
    except (ConnectionError, HTTPClientError) as error:
        raise DatabaseError(type(error).__name__, is_transient=True) from None
    except ClientError as error:
        code, status = error.response["Error"]["Code"], error.response["ResponseMetadata"]["HTTPStatusCode"]
        if sqlstates := re.findall(r"SQLState: (\w{5})", str(error)):
            sqlstate = sqlstates[-1]
            missing = re.search(r"ERROR: ([^;\n]*)", str(error)) if sqlstate in NAMING_SQLSTATES else None
            name = f"SQLSTATE {sqlstate}: {missing[1]}" if missing else f"SQLSTATE {sqlstate}"
            raise DatabaseError(name, is_transient=sqlstate in TRANSIENT_SQLSTATES) from None
        raise DatabaseError(code, is_transient=code in TRANSIENT_ERRORS or status == 429 or status >= 500) from None


def to_field(value: Value) -> dict[str, Any]:
    match value:
        case None:
            return {"isNull": True}
        case bool():
            return {"booleanValue": value}
        case int():
            return {"longValue": value}
        case str():
            return {"stringValue": value}
    # The error of boto3 would quote the value.
    raise TypeError(f"a parameter is a {type(value).__name__}: pass a string, and cast it in the SQL")


def from_field(field: dict[str, Any]) -> Any:
    return None if field.get("isNull") else next(iter(field.values()))


class Transaction:
    def __init__(self) -> None:
        self.id: str = call(rds.begin_transaction, database=DATABASE)["transactionId"]
        self.failure: DatabaseError | None = None

    def execute(self, sql: str, **values: Value) -> int:
        """Runs a statement, and returns how many rows it has changed. With RETURNING, the Data API reports 0, so use `query`."""
        return int(self._run(sql, values)["numberOfRecordsUpdated"])

    def query(self, sql: str, **values: Value) -> list[dict[str, Any]]:
        """Runs a statement, and returns its rows."""
        result = self._run(sql, values, includeResultMetadata=True)
        names = [column["label"] for column in result["columnMetadata"]]
        return [dict(zip(names, map(from_field, record), strict=True)) for record in result["records"]]

    def _run(self, sql: str, values: dict[str, Value], **options: Any) -> Any:
        if self.failure:
            raise self.failure
        parameters = [{"name": name, "value": to_field(value)} for name, value in values.items()]
        try:
            return call(
                rds.execute_statement, database=DATABASE, transactionId=self.id, sql=sql, parameters=parameters, **options
            )
        except DatabaseError as error:
            self.failure = error
            raise

    def commit(self) -> None:
        # After an error that the caller has caught, the Data API would report a commit and keep nothing.
        if self.failure:
            raise self.failure
        call(rds.commit_transaction, transactionId=self.id)

    def rollback(self) -> None:
        # A statement whose connection broke may still be running, and the Data API refuses a rollback until it has ended.
        for _ in range(TIMEOUT_SECONDS):
            try:
                call(retrying_rds.rollback_transaction, transactionId=self.id)
                return
            except DatabaseError as error:
                if str(error) != "DatabaseErrorException":
                    return
            time.sleep(1)


def transaction(work: Callable[[Transaction], Result], context: LambdaContext) -> Result:
    """Runs `work` in a transaction, and again after a transient failure, while the function has time left.

    A commit whose response was lost may have succeeded. `work` must therefore notice that it has already been committed, as an
    INSERT with ON CONFLICT DO NOTHING does, and `is_first_time`.
    """
    attempt = 0
    failure = DatabaseError("the function has too little time left", is_transient=True)
    # There must be time for a statement that times out, and for the rollback.
    while context.get_remaining_time_in_millis() > 2 * TIMEOUT_SECONDS * 1000:
        tx = None
        try:
            tx = Transaction()
            tx.query(SET_TIMEOUTS)
            result = work(tx)
            tx.commit()
            return result
        except Exception as error:
            if tx:
                tx.rollback()
            if not (isinstance(error, DatabaseError) and error.is_transient):
                raise
            failure = error
        attempt += 1
        time.sleep(random.uniform(0, min(0.05 * 2**attempt, 2)))
    raise failure


def write_event(
    tx: Transaction, event_type: str, payload: dict[str, Any], ordering_key: str | None = None, aggregate_id: str | None = None
) -> None:
    """Writes an event. Call it last, because other writers of the ordering key wait until the commit.

    `outbox list --aggregate` finds the event by its `aggregate_id`.
    """
    tx.execute(
        "INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, payload)"
        " VALUES (:type, :aggregate, :key, CAST(:payload AS json))",
        type=event_type,
        aggregate=aggregate_id,
        key=ordering_key,
        payload=json.dumps(payload, ensure_ascii=False, allow_nan=False),
    )


def is_first_time(tx: Transaction, consumer: str, event: dict[str, Any]) -> bool:
    """Records a CloudEvent in the inbox, and returns False if this consumer has already handled it."""
    # EventBridge's envelope has an id too, but each duplicate gets a new one.
    if "specversion" not in event:
        raise ValueError("the inbox needs the CloudEvent, without an envelope")
    inserted = tx.execute(
        "INSERT INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES (:consumer, :id, :replay) ON CONFLICT DO NOTHING",
        consumer=consumer,
        id=event["id"],
        replay=event.get("replayid", ""),
    )
    return inserted == 1
