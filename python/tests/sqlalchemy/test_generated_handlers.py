"""Random handlers that mix joined sessions with everything else either leave the right rows, or fail and leave none.

The model is protocol rule Q16: a row is saved if its own session commits it, whatever the other sessions do. A job
that a joined session has queued for its `after_commit` listener is sent if, and only if, its row is saved.
"""

from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from random import Random

import pytest
from sqlalchemy import create_engine, event, func, insert, select, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import Session, SessionTransaction

from oncekey import TransactionError
from oncekey.sqlalchemy import JoiningSession, commit_or_flush
from tests.support.harness import IS_FULL
from tests.support.sessions import Order, Shop

SEEDS = range(5000 if IS_FULL else 300)

WRITES: dict[str, Callable[[Session, int], object]] = {
    "add": lambda db, row: db.add(Order(id=row)),
    "flush": lambda db, row: (db.add(Order(id=row)), db.flush()),
    "insert": lambda db, row: db.execute(insert(Order), [{"id": row}]),
    "text": lambda db, row: db.execute(text(f"WITH a AS (INSERT INTO orders VALUES ({row})) SELECT 1")),
    "function": lambda db, row: db.execute(select(func.add_row(row))),
    "connection": lambda db, row: db.connection().execute(insert(Order).values(id=row)),
}


DROPPING_EVENTS = [None, None, None, "after_rollback", "after_soft_rollback", "after_transaction_end"]


class CrashError(Exception):
    pass


@dataclass
class Actor:
    name: str
    session: Session
    rows: list[int] = field(default_factory=list)  # Those that it has written and not committed.
    savepoints: int = 0


class Handler:
    """Chooses its steps as it runs, and predicts the rows."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.steps: list[str] = []
        self.expected: list[int] = []
        self.callbacks: list[str] = []
        self.is_doomed = False  # Whether it has done something after which nothing may commit.
        # A tidy handler uses only its innermost session, and commits that before it opens another. It must succeed.
        self.is_tidy = seed % 4 == 0
        # The event in which the joined sessions drop their queued jobs, or None if they have no listeners.
        self.dropping_event = None if self.is_tidy else self.random.choice(DROPPING_EVENTS)
        self.queued: list[int] = []
        self.sent: list[int] = []

    def __call__(self, db: Session) -> None:
        self.engine, self.connection = db.get_bind(), db.connection()
        route = Actor("route", db)
        try:
            self.block([route], depth=0)
        except TransactionError:
            self.is_doomed = True  # Catching oncekey's error must not help.
        self.expected += route.rows

    def block(self, actors: list[Actor], depth: int) -> None:
        steps = {self.write: 8, self.read: 3, self.commit: 2}
        if depth < 3:
            steps |= {self.unit: 12 if depth == 0 else 4, self.savepoint: 3}
        if not self.is_tidy:
            steps[self.crash] = 1 if depth == 0 else 0
        for step in self.random.choices(list(steps), list(steps.values()), k=self.random.randint(1, 3)):
            candidates = actors[-1:] if self.is_tidy else [actors[0], *actors, actors[-1]]
            step(self.random.choice(candidates), actors, depth + 1)

    def write(self, actor: Actor, *_: object) -> None:
        ways = [how for how in WRITES if not (self.is_tidy and how == "connection")]
        how = self.random.choice(
            ways + ["an earlier connection"] * (5 if actor.name == "route" and not self.is_tidy else 0)
        )
        row = len(self.steps)
        self.steps.append(f"{actor.name} writes {row} by {how}")
        actor.rows.append(row)
        if how in WRITES:
            WRITES[how](actor.session, row)
        else:
            self.connection.execute(insert(Order).values(id=row))
        # Queue no job in a savepoint. Even without oncekey, its release would send the job early.
        if self.dropping_event and actor.name != "route" and not actor.savepoints:
            actor.session.info.setdefault("jobs", []).append(row)
            self.queued.append(row)

    def add_listeners(self, session: Session) -> None:
        def send(_: Session) -> None:
            if not session.in_nested_transaction():
                self.sent += session.info.pop("jobs", ())

        def drop(_: Session, ended: SessionTransaction | None = None) -> None:
            if not session.in_nested_transaction() if ended is None else ended.parent is None:
                session.info.pop("jobs", None)

        event.listen(session, "after_commit", send)
        event.listen(session, self.dropping_event, drop)

    def read(self, actor: Actor, *_: object) -> None:
        self.steps.append(f"{actor.name} reads")
        actor.session.scalar(select(func.count(Order.id)))

    def commit(self, actor: Actor, *_: object) -> None:
        if actor.savepoints == 0:
            self.steps.append(f"{actor.name} commits")
            commit_or_flush(actor.session, then=lambda: self.callbacks.append(actor.name))
            self.expected += actor.rows
            actor.rows = []

    def unit(self, actor: Actor, actors: list[Actor], depth: int) -> None:
        if self.is_tidy:
            if actor.savepoints:
                return
            self.commit(actor)
            self.read(actor)
        unit = Actor(f"unit {len(self.steps)}", JoiningSession(self.engine))
        self.steps.append(f"{unit.name} opens, and drops its jobs in {self.dropping_event}")
        if self.dropping_event:
            self.add_listeners(unit.session)
        if self.random.random() < 0.7:
            self.read(unit)  # A unit sets its savepoint only with its first statement.
        self.block([*actors, unit], depth)
        endings = ["commit", "commit, read and rollback", "close", "rollback", "error"]
        endings += [] if self.is_tidy else ["stay open"]
        ending = self.random.choice(endings)
        self.steps.append(f"{unit.name} ends by {ending}")
        if ending == "commit":
            self.commit(unit)
        elif ending == "commit, read and rollback":
            self.commit(unit)
            self.read(unit)
            unit.session.rollback()
        elif ending == "rollback":
            unit.session.rollback()
        elif ending == "error":
            with suppress(DBAPIError):
                unit.session.execute(text("SELECT 1 / 0"))
        if ending != "stay open":
            unit.session.close()

    def savepoint(self, actor: Actor, actors: list[Actor], depth: int) -> None:
        self.steps.append(f"{actor.name} sets a savepoint")
        savepoint, earlier = actor.session.begin_nested(), list(actor.rows)
        if actor.name == "route":
            actor.session.connection()  # SQLAlchemy sends the SAVEPOINT only when the session is next used.
        actor.savepoints += 1
        self.block(actors, depth)
        actor.savepoints -= 1
        ending = self.random.choice(["commit", "rollback"])
        self.steps.append(f"{actor.name} ends its savepoint by {ending}")
        getattr(savepoint, ending)()
        if ending == "rollback":
            actor.rows = earlier

    def crash(self, actor: Actor, *_: object) -> None:
        how = self.random.choice(["exception", "lost connection", "failed commit"])
        self.steps.append(f"crash by {how}")
        self.is_doomed = True
        if how == "exception":
            raise CrashError
        if how == "failed commit":
            actor.session.add(Order(id=-len(self.steps), wallet_id=404))  # The foreign key is deferred.
            return
        with suppress(DBAPIError):
            actor.session.execute(text("SELECT pg_terminate_backend(pg_backend_pid())"))


@pytest.mark.ci
@pytest.mark.filterwarnings("ignore:nested transaction already deassociated")
def test_handler_leaves_the_predicted_rows_or_none(shop: Shop) -> None:
    shop.database.execute(
        "CREATE OR REPLACE FUNCTION add_row(id int) RETURNS void LANGUAGE sql AS 'INSERT INTO orders VALUES (id)'"
    )
    # Use a pool, so that a handler also fails if an earlier one has left a connection in a bad state.
    engine = (create_async_engine if shop.is_async else create_engine)(shop.engine.url)
    shop.sessions.configure(bind=engine)
    shop.serve(lambda db: handler(db))
    results: Counter[bool] = Counter()
    jobs = 0
    with shop.database.connect() as observer, shop.client:
        for seed in SEEDS:
            handler, key = Handler(seed), {"Idempotency-Key": str(seed)}
            try:
                result = shop.post(key).status_code
            except Exception as error:
                result = error
            has_succeeded = result == 200
            rows = sorted(row for (row,) in observer.execute("DELETE FROM orders RETURNING id"))
            query = "SELECT FROM oncekey.idempotency_keys WHERE idempotency_key = %s"
            has_record = observer.execute(query, [str(seed)]).rowcount == 1
            story = "\n".join([f"seed {seed} gave {result!r}:", *handler.steps])
            assert rows == (sorted(handler.expected) if has_succeeded else []), story
            assert sorted(handler.sent) == [row for row in rows if row in handler.queued], story
            assert has_record == has_succeeded, story
            assert has_succeeded or not handler.callbacks, story
            assert not (has_succeeded and handler.is_doomed), story
            assert has_succeeded or not handler.is_tidy, story
            results[has_succeeded] += 1
            jobs += len(handler.sent)
        shop.client.portal.call(engine.dispose)
    assert results[True] > results[False] > 0
    assert jobs > 0
