"""Transaction, outbox and inbox helpers for the RDS Data API on Aurora PostgreSQL. Copy this file and adapt it as needed."""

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

# Disable retries. By default, boto3 resends a statement after a lost response, which can run it twice.
timeouts = Config(connect_timeout=2, read_timeout=TIMEOUT_SECONDS)
rds = boto3.client("rds-data", config=timeouts.merge(Config(retries={"total_max_attempts": 1})))
# Rollbacks are safe to retry. A lost rollback would leave the transaction holding its locks for three minutes.
retrying_rds = boto3.client("rds-data", config=timeouts.merge(Config(retries={"mode": "standard"})))
# The Data API rejects a rollback while a statement is running, so the database must time out before boto3 does.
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
# Errors for a missing column, table, function or permission. They're safe to log because they contain names but no values.
NAMING_SQLSTATES = {"42703", "42P01", "42883", "42501"}


class DatabaseError(Exception):
    """A database failure. Omits the database's message if it could contain payload data."""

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
    # Fail here because boto3's validation error would include the value.
    raise TypeError(f"a parameter is a {type(value).__name__}: pass a string, and cast it in the SQL")


def from_field(field: dict[str, Any]) -> Any:
    return None if field.get("isNull") else next(iter(field.values()))


class Transaction:
    def __init__(self) -> None:
        self.id: str = call(rds.begin_transaction, database=DATABASE)["transactionId"]
        self.failure: DatabaseError | None = None

    def execute(self, sql: str, **values: Value) -> int:
        """Runs a statement and returns the number of changed rows. With RETURNING, the Data API reports 0, so use `query`."""
        return int(self._run(sql, values)["numberOfRecordsUpdated"])

    def query(self, sql: str, **values: Value) -> list[dict[str, Any]]:
        """Runs a statement and returns its rows."""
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
        # Re-raise any error that the caller caught. Otherwise, the Data API would report a commit without saving anything.
        if self.failure:
            raise self.failure
        call(rds.commit_transaction, transactionId=self.id)

    def rollback(self) -> None:
        # A statement may still be running after a dropped connection, and the Data API rejects rollbacks until it finishes.
        for _ in range(TIMEOUT_SECONDS):
            try:
                call(retrying_rds.rollback_transaction, transactionId=self.id)
                return
            except DatabaseError as error:
                if str(error) != "DatabaseErrorException":
                    return
            time.sleep(1)


def transaction(work: Callable[[Transaction], Result], context: LambdaContext) -> Result:
    """Runs `work` in a transaction and retries transient failures while the function has time left.

    `work` must be idempotent because a commit can succeed even if its response is lost. To detect an earlier commit, use
    INSERT with ON CONFLICT DO NOTHING, or call `is_first_time`.
    """
    attempt = 0
    failure = DatabaseError("the function has too little time left", is_transient=True)
    # Leave enough time for a statement to time out and for the rollback.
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
    """Writes an event. Call this last because the ordering key stays locked until the commit.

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
    """Records a CloudEvent in the inbox. Returns False if this consumer has already processed it."""
    # The EventBridge envelope's ID can't be used for deduplication because each duplicate gets a new one.
    if "specversion" not in event:
        raise ValueError("the inbox needs the CloudEvent, without an envelope")
    sql = "INSERT INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES (:consumer, :id, :replay) ON CONFLICT DO NOTHING"
    replay = event.get("replayid", "")
    # A replay also records its original. Otherwise, redriving the original would apply the event again.
    if replay != "":
        tx.execute(sql, consumer=consumer, id=event["id"], replay="")
    return tx.execute(sql, consumer=consumer, id=event["id"], replay=replay) == 1
