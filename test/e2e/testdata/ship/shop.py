"""A shop for the tests of projects: a web app, a worker, a migration and a report. release.json says which release it is."""

import json
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import psycopg2

RELEASE = json.loads(Path("/app/release.json").read_text())
THREAD = threading.local()


def sql(statement: str, *values: object) -> list[tuple[Any, ...]]:
    """Runs a statement in a transaction of its own, on the thread's connection."""
    if not hasattr(THREAD, "db") or THREAD.db.closed:
        THREAD.db = psycopg2.connect("host=db user=nobody dbname=postgres")
    with THREAD.db, THREAD.db.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall() if cursor.description else []


def app(request: dict[str, Any], respond: Callable[[str, list[tuple[str, str]]], None]) -> Iterable[bytes]:
    """Any request but the health check is an order, with a task and an upload."""
    if request["PATH_INFO"] != "/health":
        [(order,)] = sql("insert into tasks default values returning id")
        Path(f"/uploads/{order}").touch()
    respond("200 OK", [])
    return [b"release %d" % RELEASE["number"]]


def work() -> None:
    """Claims all waiting tasks, so they are lost if the worker is killed in the middle of them."""
    if RELEASE.get("brokenWorker"):
        sys.exit("this worker is broken")

    stopping: list[int] = []
    signal.signal(signal.SIGTERM, lambda number, _: stopping.append(number))
    while not stopping:
        claimed = sql("update tasks set claimed = true where not claimed returning id")
        time.sleep(0.2)
        sql("update tasks set done = done + 1 where id = any(%s)", [task for (task,) in claimed])


def migrate() -> None:
    sql("create table if not exists tasks (id serial primary key, claimed bool default false, done int default 0)")
    sql(RELEASE.get("migration", "select"))
    sql(f"create or replace view schema as select {RELEASE['number']} as number")


def report() -> None:
    [(schema,)] = sql("select number from schema")
    print(f"release {RELEASE['number']} on schema {schema}, with the token {os.environ['MAIL_TOKEN']}")


if __name__ == "__main__":
    {"work": work, "migrate": migrate, "report": report}[sys.argv[1]]()
