"""The scope, access checks and other dependencies, before and after the claim."""

from collections.abc import Iterator
from typing import Annotated, Any

import pytest
from fastapi import APIRouter, Depends, FastAPI, Form, Header, HTTPException, Request
from fastapi.testclient import TestClient
from sqlalchemy import Engine, text
from sqlmodel import Session

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.fastapi_routes import KEY, Db, Entry, account, create_order, dependency, post_twice, protect
from tests.support.harness import Database, is_replay, problem, unique


def test_check_that_a_replay_would_skip_is_reported_once(engine: Engine, caplog: pytest.LogCaptureFixture) -> None:
    def require_admin() -> None: ...

    app = protect(engine, unique)
    router = APIRouter(dependencies=[Depends(app.state.idempotency.at_most_once())])
    router.post("/unchecked", dependencies=[Depends(require_admin)])(unique)
    router.post("/authenticated", dependencies=[Depends(account)])(unique)
    app.include_router(router)
    app.post("/checked", dependencies=[Depends(require_admin), Depends(app.state.idempotency.at_most_once())])(unique)
    post_twice(app)
    (warning,) = caplog.messages
    assert "so a replay skips it: /unchecked; if it checks access" in warning


def test_session_of_middleware_can_also_authenticate(database: Database, engine: Engine, mode: str) -> None:
    """R11."""

    def get_own_session(request: Request) -> Session:
        return request.state.session

    def create(request: Request) -> str:
        request.state.session.add(Entry(name="order"))
        return unique()

    app, idempotency = FastAPI(), Idempotency(engine, scope=account)
    idempotency.init_app(app)
    protection = idempotency.at_most_once() if mode == "at-most-once" else idempotency.transactional(get_own_session)
    app.post("/", dependencies=[Depends(protection)])(create)

    @app.middleware("http")
    async def session_per_request(request: Request, call_next: Any) -> Any:
        with Session(engine) as request.state.session:
            request.state.session.exec(text("SELECT 'the caller'"))
            response = await call_next(request)
            request.state.session.commit()
        return response

    post_twice(app)
    assert database.entries("key") == ["order"]


def test_earlier_access_check_without_its_header_gets_no_replay(engine: Engine, mode: str) -> None:
    """FastAPI skips a dependency whose parameters are invalid, and runs the next one."""

    def check_access(x_secret: Annotated[str, Header()]) -> None: ...

    app, router = protect(engine, create_order, mode), APIRouter()
    router.post("/orders", dependencies=[Depends(dependency(app, mode))])(create_order)
    app.include_router(router, dependencies=[Depends(check_access)])
    with TestClient(app) as client:
        responses = [client.post("/orders", headers={**KEY, **extra}) for extra in ({}, {"X-Secret": "a"}) * 2]
    assert [(r.status_code, is_replay(r)) for r in responses] == [(422, False), (200, False), (422, False), (200, True)]


@pytest.mark.parametrize(("is_listed_first", "retry"), [(True, (403, False)), (False, (200, True))])
def test_revoked_caller_gets_a_resumable_replay_unless_the_check_is_listed_first(
    engine: Engine, is_listed_first: bool, retry: tuple[int, bool]
) -> None:
    is_admin = True

    def require_admin() -> None:
        if not is_admin:
            raise HTTPException(403)

    app = protect(engine, unique)
    dependencies = [Depends(require_admin), Depends(dependency(app, "resumable"))]
    app.post("/orders", dependencies=dependencies if is_listed_first else dependencies[::-1])(unique)
    with TestClient(app) as client:
        assert client.post("/orders", headers=KEY).status_code == 200
        is_admin = False
        response = client.post("/orders", headers=KEY)
    assert (response.status_code, is_replay(response)) == retry


def test_later_dependencies_neither_repeat_nor_hide_the_replay(database: Database, engine: Engine, mode: str) -> None:
    def require_no_order() -> None:
        if database.entries("key"):
            raise HTTPException(409)

    def create(session: Db, _: Annotated[None, Depends(require_no_order)]) -> Entry:
        return create_order(session)

    post_twice(protect(engine, create, mode))


def test_scope_is_also_an_argument_and_can_be_overridden_with_a_tuple(engine: Engine) -> None:
    def create(caller: Annotated[Any, Depends(account)]) -> Any:
        return caller

    app = protect(engine, create)
    assert post_twice(app).json() == "alice"
    app.dependency_overrides[account] = lambda: ("acme", "alice")
    assert post_twice(app).json() == ["acme", "alice"]
    app.dependency_overrides[account] = lambda: ("acme", None)
    assert problem(TestClient(app).post("/", headers=KEY)) == (400, "scope-missing")


def test_check_that_reads_an_ignored_value_of_the_body_is_refused(engine: Engine) -> None:
    def check_code(code: Annotated[str, Form()]) -> None: ...

    app, idempotency = FastAPI(), Idempotency(engine, scope=account, fingerprint_ignore=["form:code"])
    idempotency.init_app(app)
    app.post("/", dependencies=[Depends(check_code), Depends(idempotency.at_most_once())])(lambda: None)
    with pytest.raises(oncekey.ConfigurationError, match="reads the body before oncekey"), TestClient(app):
        pass


def test_dependency_that_fails_while_the_handler_is_skipped_does_not_hide_the_replay(engine: Engine) -> None:
    def authenticate() -> Iterator[str]:
        try:
            yield "alice"
        except Exception as error:
            raise LookupError from error

    post_twice(protect(engine, unique, scope=authenticate))
