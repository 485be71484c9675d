"""What a SQLAlchemy session may do in oncekey's transaction, and the state in which it is left."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Annotated, Any

import pytest
from fastapi import Depends, FastAPI, HTTPException, Request, Response
from fastapi.testclient import TestClient
from sqlalchemy import JSON, Engine, NullPool, Select, create_engine, insert, select, text
from sqlalchemy.exc import IntegrityError, InvalidRequestError
from sqlalchemy.ext.mutable import MutableDict
from sqlalchemy.orm import Mapped, Session, mapped_column
from sqlalchemy.orm.exc import StaleDataError

import oncekey
from oncekey.fastapi import Idempotency
from oncekey.sqlalchemy import commit_or_flush
from tests.support.entries import INSERT, Base, Entry
from tests.support.harness import Database, is_replay
from tests.support.sessions import Order, Shop, Wallet

KEY = {"Idempotency-Key": "key"}


class Account(Base):
    __tablename__ = "accounts"
    id: Mapped[int] = mapped_column(primary_key=True)
    wallet: Mapped[dict[str, int]] = mapped_column(MutableDict.as_mutable(JSON))
    roles: Mapped[list[str]] = mapped_column(JSON)
    version: Mapped[int] = mapped_column()
    __mapper_args__ = {"version_id_col": version}  # noqa: RUF012


@pytest.fixture(scope="module")
def shared_database() -> Database:
    database = Database.create()
    database.execute(
        "CREATE TABLE accounts (id int PRIMARY KEY, wallet json, roles json, version int);"
        f"CREATE FUNCTION place_order() RETURNS int LANGUAGE sql AS $$ {INSERT} RETURNING id $$"
    )
    return database


@pytest.fixture
def database(shared_database: Database) -> Database:
    shared_database.execute(
        "TRUNCATE entries, accounts, oncekey.idempotency_keys;"
        """INSERT INTO accounts VALUES (1, '{"eur": 100}', '["buyer"]', 1)"""
    )
    return shared_database


def connect(database: Database, **options: Any) -> Engine:
    return create_engine(database.url("postgresql+psycopg"), poolclass=NullPool, **options)


def routing(choose: Callable[[Any, Any], Engine]) -> type[Session]:
    class RoutingSession(Session):
        def get_bind(self, mapper: Any = None, *, clause: Any = None, **_: Any) -> Engine:
            return choose(mapper, clause)

    return RoutingSession


def transactional(database: Database, create_session: Any, handler: Any, authenticate: Any = None) -> FastAPI:
    def get_db() -> Iterator[Session]:
        with create_session() as session:
            yield session
            session.commit()

    def scope(request: Request, db: Annotated[Session, Depends(get_db)]) -> str:
        request.state.user = authenticate and authenticate(db)
        return "alice"

    app, idempotency = FastAPI(), Idempotency(connect(database), scope=scope)
    idempotency.init_app(app)

    @app.post("/", dependencies=[Depends(idempotency.transactional(get_db))])
    def route(db: Annotated[Session, Depends(get_db)]) -> None:
        handler(db)

    return app


@pytest.fixture(params=["route", "once"])
def protect(request: pytest.FixtureRequest, database: Database) -> Callable[[Any, Any], Any]:
    """Returns a function that runs a handler on a new session."""

    def call(create_session: Any, handler: Any) -> None:
        if request.param == "route":
            TestClient(transactional(database, create_session, handler)).post("/", headers=KEY).raise_for_status()
            return
        with create_session() as session:
            oncekey.once(session, lambda db: handler(db) and None, scope="orders", key="key")

    return call


def catch_and_go_on(db: Session) -> None:
    with suppress(oncekey.TransactionError):
        db.execute(insert(Entry))


ELSEWHERE = {"mapper": Entry}
WRITES = {
    "pending": lambda db: db.add(Entry()),
    "flush": lambda db: (db.add_all([Entry(), Entry()]), db.flush()),
    "statement": lambda db: db.execute(insert(Entry)),
    "savepoint": lambda db: (db.begin_nested(), db.execute(insert(Entry))),
    "text": lambda db: db.execute(text(f"/* SELECT */ {INSERT}"), bind_arguments=ELSEWHERE),
    "with": lambda db: db.execute(text(f"WITH new AS ({INSERT} RETURNING id) TABLE new"), bind_arguments=ELSEWHERE),
    "connection": lambda db: db.connection(ELSEWHERE).exec_driver_sql(INSERT),
    "caught": catch_and_go_on,
}


@pytest.mark.parametrize(
    ("write", "isolation_level"),
    [(write, "READ COMMITTED") for write in WRITES]
    + [(write, "AUTOCOMMIT") for write in WRITES if write != "savepoint"],
)
def test_write_on_a_second_connection_commits_nothing(
    database: Database, protect: Any, write: str, isolation_level: str
) -> None:
    binds = {Entry: connect(database, isolation_level=isolation_level)}
    with pytest.raises(oncekey.TransactionError, match=r"get_bind\(\)"):
        protect(partial(Session, connect(database), binds=binds), WRITES[write])
    assert (database.entries("key"), database.record("key")) == ([], None)


def test_session_can_write_to_its_second_bind_after_the_commit(database: Database) -> None:
    with Session(connect(database), binds={Entry: connect(database)}) as session:
        oncekey.once(session, lambda _: None, scope="orders", key="key")
        session.add(Entry())
        session.commit()
    assert database.entries("key") == ["order"]


def test_session_without_a_default_bind_is_told_to_get_one(database: Database, protect: Any) -> None:
    with pytest.raises(oncekey.TransactionError, match="bind=engine"):
        protect(partial(Session, binds={Entry: connect(database)}), WRITES["pending"])


def test_write_inside_a_function_on_a_second_connection_commits_nothing(database: Database, protect: Any) -> None:
    create_session = partial(Session, connect(database), binds={Entry: connect(database)})
    with pytest.raises(oncekey.TransactionError, match="would not commit together"):
        protect(create_session, lambda db: db.execute(text("SELECT place_order()"), bind_arguments=ELSEWHERE))
    assert (database.entries("key"), database.record("key")) == ([], None)


def test_connection_that_authentication_has_used_is_watched_too(database: Database) -> None:
    create_session = partial(Session, connect(database), binds={Entry: connect(database, isolation_level="AUTOCOMMIT")})
    app = transactional(database, create_session, WRITES["flush"], authenticate=lambda db: db.get(Entry, 1))
    with pytest.raises(oncekey.TransactionError):
        TestClient(app).post("/", headers=KEY)
    assert database.entries("key") == []


@pytest.mark.parametrize("isolation_level", ["READ COMMITTED", "AUTOCOMMIT"])
def test_session_can_read_from_a_replica(database: Database, protect: Any, isolation_level: str) -> None:
    primary, replica = connect(database), connect(database, isolation_level=isolation_level)

    def handler(db: Session) -> None:
        db.scalars(select(Entry).where(Entry.name == "DELETE FROM entries")).all()
        db.scalar(select(select(Entry.id).cte()))
        db.add(Entry())

    for _ in range(2):
        protect(routing(lambda mapper, clause: replica if isinstance(clause, Select) else primary), handler)
    assert (database.entries("key"), database.record("key")) == (["order"], "completed")


def test_claim_that_goes_to_the_replica_names_the_fix(database: Database, protect: Any) -> None:
    primary = connect(database)
    replica = connect(database, connect_args={"options": "-c default_transaction_read_only=on"})
    with pytest.raises(oncekey.TransactionError, match=r"read-only.*get_bind\(\)"):
        protect(routing(lambda mapper, clause: primary if mapper else replica), WRITES["pending"])


@pytest.mark.filterwarnings("ignore:Connection is already established")
@pytest.mark.parametrize("before", ["nothing", "begin", "read from a replica"])
@pytest.mark.parametrize(
    "option", [{"schema_translate_map": {None: "acme"}}, {"postgresql_readonly": True}], ids=lambda option: min(option)
)
def test_execution_option_is_never_silently_dropped(database: Database, option: dict[str, Any], before: str) -> None:
    def handler(db: Session) -> None:
        with suppress(oncekey.TransactionError):
            db.connection(execution_options=option)
        db.add(Entry())

    authenticate = {"begin": Session.begin, "read from a replica": lambda db: db.get(Account, 1)}.get(before)
    create_session = partial(Session, connect(database), binds={Account: connect(database)})
    with pytest.raises(oncekey.TransactionError, match=min(option)):
        TestClient(transactional(database, create_session, handler, authenticate)).post("/", headers=KEY)
    assert (database.entries("key"), database.record("key")) == ([], None)


@pytest.mark.filterwarnings("ignore:Connection is already established")
def test_execution_option_that_is_in_effect_can_be_repeated(database: Database, protect: Any) -> None:
    option = {"schema_translate_map": {None: "public"}}
    create_session = partial(Session, connect(database, execution_options=option))
    protect(create_session, lambda db: (db.connection(execution_options=option), db.add(Entry())))
    assert database.entries("key") == ["order"]


def test_nothing_commits_after_a_rollback_that_the_session_did_not_see(database: Database, protect: Any) -> None:
    """The rollback removes the claim, so the later write would commit without a key, and repeat with each retry."""

    def handler(db: Session) -> None:
        db.connection().connection.rollback()  # This is the driver's connection.
        db.add(Entry())

    with pytest.raises(oncekey.TransactionError, match="ended or closed too early"):
        protect(partial(Session, connect(database)), handler)
    assert (database.entries("key"), database.record("key")) == ([], None)


@pytest.mark.parametrize("headers", [KEY, {}], ids=["key", "no key"])
def test_success_after_closing_the_session_is_an_error(shop: Shop, headers: dict[str, str]) -> None:
    """Closing the session discards the order. Without a key, there is no missing claim that would reveal the loss."""

    def handler(db: Session) -> None:
        with db:
            db.add(Order())
            commit_or_flush(db)

    shop.serve(handler)
    with pytest.raises(oncekey.TransactionError, match="ended or closed too early"):
        shop.post(headers)
    assert shop.orders() == []


def test_error_after_a_caught_flush_failure_is_recorded_without_its_writes(shop: Shop) -> None:
    def handler(db: Session) -> Response:
        db.add_all([Order(), Wallet(id=1, balance=0)])
        with suppress(IntegrityError):
            db.flush()
        return Response(status_code=409, headers={"Oncekey-Outcome": "completed"})

    shop.serve(handler)
    assert (shop.post().status_code, is_replay(shop.post()), shop.orders()) == (409, True, [])


def query_after_a_failed_flush(db: Session) -> None:
    db.add(Account(id=1, wallet={}, roles=[]))
    with suppress(IntegrityError):
        db.flush()
    db.get(Entry, 1)


@pytest.mark.parametrize(
    ("handler", "advice"), [(query_after_a_failed_flush, "Put a savepoint around"), (Session.begin, "Remove `begin")]
)
def test_sqlalchemys_error_about_the_transaction_names_the_fix(
    database: Database, protect: Any, handler: Any, advice: str
) -> None:
    with pytest.raises(InvalidRequestError, match=advice):
        protect(partial(Session, connect(database)), handler)


def balance(database: Database) -> int:
    return database.execute("SELECT wallet FROM accounts")[0][0]["eur"]


@pytest.mark.parametrize("failure", [LookupError, StaleDataError])
def test_retry_on_the_same_session_starts_from_the_database(database: Database, failure: type[Exception]) -> None:
    def debit(db: Session, account: Account, raises: bool) -> None:
        account.wallet["eur"] -= 10
        if raises:
            raise LookupError

    with Session(connect(database), expire_on_commit=False) as session:
        account = session.get_one(Account, 1)
        session.commit()
        if failure is StaleDataError:
            database.execute("UPDATE accounts SET version = 2")
        with pytest.raises(failure):
            oncekey.once(session, debit, account, failure is LookupError, scope="debits", key="key", payload=None)
        oncekey.once(session, debit, account, False, scope="debits", key="key", payload=None)
    assert balance(database) == 90


def test_route_keeps_loaded_values_for_middleware_but_no_rolled_back_change(database: Database) -> None:
    session = Session(connect(database), expire_on_commit=False)

    def debit_and_refuse(db: Session) -> None:
        db.get_one(Account, 1).wallet["eur"] -= 10
        raise HTTPException(402)

    app = transactional(database, lambda: session, debit_and_refuse, authenticate=lambda db: db.get_one(Account, 1))

    @app.middleware("http")
    async def note_user(request: Request, call_next: Any) -> Any:
        response = await call_next(request)
        users.append(request.state.user)
        return response

    users: list[Account] = []
    assert [is_replay(TestClient(app).post("/", headers=KEY)) for _ in range(2)] == [False, True]
    assert [user.roles for user in users] == [["buyer"]] * 2
    with session:
        session.add(users[0])
        users[0].wallet["eur"] -= 1
        session.commit()
    assert balance(database) == 99
