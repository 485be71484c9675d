"""Type-checks every Python sample of the documentation, and runs those that set an application up.

It also checks the links to the documentation in error messages and comments.
"""

import os
import re
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Annotated, Any
from unittest.mock import Mock

import asyncpg
import pytest
from fastapi import APIRouter, Depends, FastAPI, HTTPException
from fastapi.testclient import TestClient
from sqlalchemy import NullPool, create_engine
from sqlalchemy.ext.asyncio import create_async_engine
from sqlmodel import Field, Session, SQLModel

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.docs import DOCS, samples
from tests.support.harness import APPS, PACKAGE, ROOT, Database, is_replay

FASTAPI = DOCS / "python/fastapi.md"

# What the samples assume that the reader has.
CONTEXT = """\
# mypy: allow-untyped-defs, allow-untyped-calls, allow-untyped-decorators, allow-subclassing-any
# mypy: disable-error-code="empty-body,import-untyped,top-level-await"
from datetime import timedelta
from typing import Annotated, Any
from django.contrib.auth.decorators import login_required
from django.db import connection, connections, transaction
from django.db.models import Model
from django.http import JsonResponse
from fastapi import APIRouter, BackgroundTasks, Depends, FastAPI, HTTPException
from fastapi.responses import JSONResponse
from sqlalchemy import Engine, event, text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker
from sqlalchemy.orm import Session
import oncekey
import oncekey.fastapi
from oncekey.django import idempotent
from oncekey.fastapi import Idempotency
from oncekey.sqlalchemy import commit_or_flush
class User: id: int
class NewOrder: sku: str
class Order(Model): objects: Any
class PayoutOut: ...
class RefundOut: ...
class TokenOut: ...
class UserOut: ...
Db = Session
app: FastAPI
DATABASE_URL: str
INSTALLED_APPS: list[str]
MIDDLEWARE: list[str]
"""
NAMES = {
    "urlpatterns": "list[Any]",
    **dict.fromkeys(["connectable", "engine", "test_engine"], "Engine"),
    **dict.fromkeys(["LabelRow", "ModelViewSet", "NewRefund", "OrderRow", "Payment", "PaymentRow"], "Any"),
    **dict.fromkeys(["WalletRow", "current_account_id", "current_user", "get_db", "send_receipt"], "Any"),
    **dict.fromkeys(["create_invoice", "debit_wallet", "place_order", "save_order", "send_reminder"], "Any"),
    **dict.fromkeys(["ApiKey", "bank", "bearer", "graphql_view", "logger", "require_admin"], "Any"),
    "IntegrityError": "Any",
    **dict.fromkeys(["InvitationRow", "async_engine", "send_invitation"], "Any"),
    **dict.fromkeys(["bill", "mark_as_paid", "Base", "celery", "queue"], "Any"),
    **dict.fromkeys(["email_receipt", "take_receipt", "delete_receipt"], "Any"),
    "idempotency": "oncekey.fastapi.Idempotency",
}


def test_samples_match_the_types_of_the_package(tmp_path: Path) -> None:
    pages = [ROOT / "README.md", PACKAGE / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]
    # The compatibility suite runs the clients, and the tutorials have a test of their own.
    pages.remove(DOCS / "clients/write-a-client.md")
    pages.remove(DOCS / "clients/retry-libraries.md")
    pages.remove(DOCS / "jobs.md")  # `examples/test_long_operations.py` runs its sample, as part of the example.
    # The samples of this page continue each other, so its test runs them together.
    pages.remove(DOCS / "python/resumable.md")
    pages.remove(ROOT / "docs/reference/python.md")  # It has signatures, which come from the package.
    found = [sample for page in pages if not page.stem.endswith("tutorial") for sample in samples(page)]
    control = "oncekey.once(engine, lambda db, cents: cents, scope='a', key='b')"
    for number, sample in enumerate([control, *found]):
        defined = re.findall(r"(?:class|def|import) (\w+)", sample)
        names = [f"{name}: {kind}\n" for name, kind in NAMES.items() if name not in defined]
        (tmp_path / f"sample_{number}.py").write_text(f"{CONTEXT}{''.join(names)}{sample}")
    mypy = [sys.executable, "-m", "mypy", "--cache-dir", ROOT / "target/python/mypy", tmp_path]
    report = subprocess.run(mypy, cwd=PACKAGE, capture_output=True, text=True).stdout
    assert set(re.findall(r"(\w+)\.py:\d+: error", report)) == {"sample_0"}, report


def broken_links(text: str) -> Iterator[str]:
    """Yields each path of a page in `text` whose file or heading does not exist."""
    for link in re.findall(r"\bdocs/[\w/-]+\.md(?:#[\w-]+)?", text):
        path, _, anchor = link.partition("#")
        if not (ROOT / path).exists():
            yield link
        elif anchor:
            headings = re.findall(r"^#+ (.+)", (ROOT / path).read_text().lower(), flags=re.MULTILINE)
            if anchor not in [re.sub(r"[^\w -]", "", heading).replace(" ", "-") for heading in headings]:
                yield link


def test_messages_and_comments_link_to_sections_that_exist() -> None:
    controls = ["docs/missing.md", "docs/upgrade.md#missing"]
    assert list(broken_links(" ".join(controls))) == controls
    rust = [f"{crates}/src/**/*.rs" for crates in ("crates/*", "gateway", "gateway/crates/*", "bench", "testkit")]
    sql = [f"{crates}/src/**/*.sql" for crates in ("crates/*", "gateway/crates/*")]
    for pattern in ("python/oncekey/**/*.py", "python/README.md", *rust, *sql):
        files = list(ROOT.glob(pattern))
        assert files, pattern
        assert [(file, link) for file in files for link in broken_links(file.read_text())] == []


class Row(SQLModel, table=True):
    __tablename__ = "sample_orders"
    id: int | None = Field(default=None, primary_key=True)
    sku: str


def run_fastapi_sample(database: Database, sample: str) -> dict[str, Any]:
    """Runs a sample that sets an application up, and returns its variables."""
    engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    Row.__table__.create(engine)

    def get_db() -> Iterator[Session]:
        with Session(engine) as session:
            yield session

    names: dict[str, Any] = {"Annotated": Annotated, "Session": Session, "Depends": Depends, "app": FastAPI()}
    names |= {"NewOrder": Row, "OrderRow": Row, "NewRefund": dict}
    names |= dict.fromkeys(["User", "PayoutOut", "RefundOut", "TokenOut", "UserOut"], Any)
    names |= {"current_user": lambda: SimpleNamespace(id=7), "current_account_id": lambda: 7}
    names |= {"get_db": get_db, "engine": engine}
    names |= {"APIRouter": APIRouter, "send_receipt": Mock()}
    names["async_engine"] = create_async_engine(database.url("postgresql+asyncpg"), poolclass=NullPool)
    exec(sample, names)
    return names


def post_twice(client: TestClient, path: str) -> list[tuple[int, bool]]:
    """Returns the status of a request and of its retry, and whether each was a replay."""
    responses = [client.post(path, json={"sku": "a"}, headers={"Idempotency-Key": path}) for _ in range(2)]
    return [(each.status_code, is_replay(each)) for each in responses]


REPLAYED = [(200, False), (200, True)]


@pytest.mark.parametrize("page", [ROOT / "README.md", PACKAGE / "README.md"])
def test_fastapi_sample_of_a_readme_replays(page: Path) -> None:
    names = run_fastapi_sample(Database.create(install=False), samples(page)[0])
    with TestClient(names["app"]) as client:
        assert post_twice(client, "/orders") == REPLAYED


@pytest.mark.parametrize("heading", ["Protect a route", "Use an asynchronous session"])
def test_fastapi_guide_queues_one_task_after_the_commit(heading: str) -> None:
    database = Database.create()
    names = run_fastapi_sample(database, samples(FASTAPI, heading)[0])
    tasks: list[tuple[int, int]] = []
    names["send_receipt"].delay = lambda order_id: tasks.append((order_id, database.count("sample_orders")))
    with TestClient(names["app"]) as client:
        assert post_twice(client, "/orders") == REPLAYED
    assert tasks == [(1, 1)]


def test_asyncpg_sample_commits_its_row_together_with_the_response() -> None:
    database = Database.create()
    database.execute("CREATE TABLE orders (id serial, sku text)")
    names: dict[str, Any] = {"NewOrder": Row, "DATABASE_URL": database.url(), "current_account_id": lambda: 7}

    @asynccontextmanager
    async def lifespan(app: FastAPI) -> AsyncIterator[None]:
        async with asyncpg.create_pool(database.url()) as app.state.pool:
            yield

    names |= {"app": FastAPI(lifespan=lifespan), "Idempotency": Idempotency, "Annotated": Annotated, "Depends": Depends}
    exec(samples(DOCS / "python/fastapi-database.md", "asyncpg, psycopg and SQLAlchemy Core")[0], names)
    with TestClient(names["app"]) as client:
        assert post_twice(client, "/orders") == REPLAYED
    assert database.count("orders") == 1
    # A row's `xmin` is the ID of the transaction that wrote it.
    assert database.execute("SELECT xmin FROM orders") == database.execute("SELECT xmin FROM oncekey.idempotency_keys")


def test_fastapi_guide_checks_access_before_a_replay() -> None:
    is_admin = True

    def require_admin() -> None:
        if not is_admin:
            raise HTTPException(403)

    names = run_fastapi_sample(Database.create(install=False), samples(FASTAPI, "Protect a route")[0])
    names |= {"require_admin": require_admin, "oncekey": oncekey, "test_engine": names["engine"]}
    exec(samples(FASTAPI, "Check access before a replay")[0], names)
    exec(samples(FASTAPI, "Test it")[0], names)
    with TestClient(names["app"]) as client:
        assert post_twice(client, "/payouts") == REPLAYED
        is_admin = False
        assert post_twice(client, "/payouts") == [(403, False)] * 2


def test_unchanged_fastapi_handlers_replay_unless_they_are_exempt() -> None:
    setup = """
from oncekey.fastapi import Idempotency

idempotency = Idempotency(engine, scope=current_account_id, commits_before_response=True)
idempotency.init_app(app)

@app.post("/refunds", dependencies=[Depends(idempotency.at_most_once())])
def create_refund(db: Annotated[Session, Depends(get_db)]) -> None: ...
"""
    (router,) = samples(DOCS / "python/fastapi-database.md", "Handlers that you cannot change")
    names = run_fastapi_sample(Database.create(), setup + router)
    names["app"].include_router(names["router"])
    with TestClient(names["app"]) as client:
        assert post_twice(client, "/refunds") == REPLAYED
        assert post_twice(client, "/shop/users") == REPLAYED
        assert post_twice(client, "/shop/login") == [(200, False)] * 2


def test_django_samples_replay() -> None:
    url, guide = Database.create(install=False).url(), DOCS / "python/django.md"
    (settings,) = samples(guide, "Install")
    view, viewset = samples(guide, "Decorate a view")
    whole_api = DOCS / "python/django-whole-api.md"
    api_settings, guest_settings, sign_up = samples(whole_api)
    found = [
        settings,
        api_settings,
        *re.findall(r'To cover every language, write `"(.+?)"`', whole_api.read_text()),
        guest_settings,
        view,
        *samples(DOCS / "python/modes.md", "Transactional routes"),
        *samples(DOCS / "python/modes.md", "At-most-once routes"),
        viewset,
        sign_up.replace(": ...", ": return HttpResponse(status=201)"),
        *samples(guide, "Decide who owns a key"),
        *samples(DOCS / "python/modes.md", "GraphQL mutations"),
    ]
    subprocess.run([sys.executable, APPS / "django_guide.py", url, *found, *samples(guide, "Test it")], check=True)


def test_each_rule_for_resumable_routes_prevents_its_mistake() -> None:
    environment = os.environ | {"DATABASE_URL": Database.create(install=False).url()}
    subprocess.run([sys.executable, APPS / "django_resumable_guide.py"], env=environment, check=True)
