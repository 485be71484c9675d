"""Bodies, forms, headers and validation errors: what is compared, recorded and replayed."""

import gzip
import inspect
import logging
from typing import Annotated, Any

import pytest
from fastapi import APIRouter, Depends, FastAPI, Form, Header, HTTPException, Request, UploadFile
from fastapi.exceptions import RequestValidationError
from fastapi.middleware.cors import CORSMiddleware
from fastapi.responses import JSONResponse
from fastapi.testclient import TestClient
from sqlalchemy import Engine
from sqlmodel import SQLModel

import oncekey
from oncekey.fastapi import Idempotency
from tests.support.fastapi_routes import KEY, Db, account, create_order, dependency, post_twice, protect, send_twice
from tests.support.harness import Database, is_replay, problem, unique


class SignUp(SQLModel):
    name: str
    password: str


@pytest.mark.parametrize("mode", ["at-most-once", "resumable", "transactional"])
@pytest.mark.parametrize(("source", "record"), [("fastapi", None), ("dependency", None), ("handler", "completed")])
def test_validation_error_is_never_stored(
    database: Database, engine: Engine, mode: str, source: str, record: str | None
) -> None:
    def validate(step: str) -> None:
        if step == source:
            raise RequestValidationError([{"input": "secret"}])

    def sign_up(entry: SignUp, session: Db, _: Annotated[None, Depends(lambda: validate("dependency"))]) -> None:
        validate("handler")

    body = {"password": "secret"} if source == "fastapi" else {"password": "secret", "name": "alice"}
    first, retry = send_twice(protect(engine, sign_up, mode), json=body)
    assert (first.status_code, "secret" in first.text, database.record("key")) == (422, True, record)
    assert problem(retry) == ((422, None) if record is None else (409, "response-not-stored"))
    assert "secret" not in str(database.execute("SELECT response_body FROM oncekey.idempotency_keys"))


def test_invalid_retry_does_not_release_an_open_operation(database: Database, engine: Engine) -> None:
    def charge(x_device: Annotated[str, Header()]) -> None:
        raise HTTPException(502)

    with TestClient(protect(engine, charge, "resumable")) as client:
        assert [client.post("/", headers={**KEY, **extra}).status_code for extra in ({"X-Device": "a"}, {})] == [
            502,
            422,
        ]
    assert database.record("key") == "unknown"


def test_request_without_a_claim_has_a_random_operation(engine: Engine, mode: str) -> None:
    def show() -> str:
        return str(oncekey.current_operation().id)

    app = protect(engine, show, mode, require_key=False)
    app.get("/", dependencies=[Depends(dependency(app, mode))])(show)
    with TestClient(app) as client:
        ids = [client.request(method, "/").json() for method in ("POST", "POST", "GET")]
        app.dependency_overrides[app.state.idempotency] = lambda: None
        assert len({*ids, client.post("/").json()}) == 4


def test_response_whose_headers_are_too_large_to_store_does_not_run_again(engine: Engine, mode: str) -> None:
    app = protect(engine, lambda: JSONResponse("ordered", headers={"Link": "a" * 70_000}), mode)
    assert [problem(response) for response in send_twice(app)] == [(200, None), (409, "response-not-stored")]


def test_invalid_outcome_header_does_not_keep_an_at_most_once_response_from_its_record(
    engine: Engine, caplog: pytest.LogCaptureFixture
) -> None:
    post_twice(protect(engine, lambda: JSONResponse(unique(), headers={"Oncekey-Outcome": "done"})))
    assert "ignoring a response header" in caplog.text


def test_body_that_exceeds_the_limit_when_it_is_decompressed_is_refused(engine: Engine) -> None:
    client = TestClient(protect(engine, unique, max_request_size=1024), headers=KEY)
    response = client.post("/", content=gzip.compress(b"a" * 2000), headers={"Content-Encoding": "gzip"})
    assert problem(response) == (413, "body-too-large")


def test_lookup_compares_a_retry_with_the_settings_of_its_record(engine: Engine) -> None:
    """A later dependency makes this route look the key up before it claims it (F9)."""

    def create(session: Db, _: Annotated[str, Depends(unique)]) -> None: ...

    apps = [protect(engine, create, "transactional", fingerprint_headers=names) for names in ([], ["X-Region"])]
    assert [is_replay(TestClient(app).post("/", headers={**KEY, "X-Region": "eu"})) for app in apps] == [False, True]


def test_upload_is_compared_without_its_boundary(engine: Engine) -> None:
    def upload(file: UploadFile) -> int:
        return len(file.file.read())

    client = TestClient(protect(engine, upload, profile="ietf"))
    responses = [client.post("/", headers=KEY, files={"file": content}) for content in (b"abc", b"abc", b"abd")]
    assert (responses[0].json(), is_replay(responses[1]), problem(responses[2])) == (3, True, (422, "key-reused"))


def test_form_can_carry_the_key_and_its_cookie_can_be_replayed(engine: Engine, mode: str) -> None:
    """R6."""

    def sign_up(name: Annotated[str, Form()]) -> JSONResponse:
        return JSONResponse(name, headers={"Set-Cookie": f"session={unique()}"})

    app = protect(engine, sign_up, mode, key_from=["form:key"], store_set_cookie=True)
    first, retry = send_twice(app, headers={}, data={"key": "key", "name": "alice"})
    assert (is_replay(retry), retry.headers["set-cookie"]) == (True, first.headers["set-cookie"])


@pytest.mark.parametrize("text", ["2026-01-02 03:04:05", "Zürich", pytest.param("k" * 300, id="long")])
def test_any_text_in_the_body_is_a_key(database: Database, engine: Engine, mode: str, text: str) -> None:
    """K10."""
    first, retry = send_twice(protect(engine, create_order, mode, key_from=["json:/id"]), json={"id": text})
    assert (first.status_code, is_replay(retry), database.entries("key")) == (200, True, ["order"])


def test_null_in_a_json_body_is_no_key(database: Database, engine: Engine, mode: str) -> None:
    """K10. Pydantic sends an optional field that is not set as `null`."""

    def send(*, require_key: bool) -> list[tuple[int, str | None]]:
        app = protect(engine, create_order, mode, key_from=["json:/key"], require_key=require_key)
        return [problem(response) for response in send_twice(app, headers={}, json={"key": None})]

    assert send(require_key=True) == [(400, "key-missing")] * 2
    assert send(require_key=False) == [(200, None)] * 2
    assert database.entries("key") == ["order"] * 2


def test_composite_key_is_absent_without_the_key_s_own_header(database: Database, engine: Engine, mode: str) -> None:
    key_from = ["header:X-Organization", "header:Idempotency-Key"]
    app = protect(engine, create_order, mode, key_from=key_from, require_key=False, max_request_size=10)
    responses = send_twice(app, headers={"X-Organization": "7"}, content="a body over the limit")
    assert [problem(response) for response in responses] == [(200, None)] * 2
    assert problem(send_twice(app)[0]) == (400, "key-invalid")


def test_secrets_stay_out_of_records_and_logged_statements(
    database: Database, engine: Engine, mode: str, caplog: pytest.LogCaptureFixture
) -> None:
    """R7."""

    def issue_token() -> JSONResponse:
        return JSONResponse("secret-body", headers={"X-Token": "secret-header"})

    first, retry = send_twice(protect(engine, issue_token, mode, store_body=False, drop_headers=["X-Token"]))
    assert (first.headers["x-token"], problem(retry)) == ("secret-header", (409, "response-not-stored"))
    assert "secret" not in str(database.execute("SELECT response_head, response_body FROM oncekey.idempotency_keys"))
    with caplog.at_level(logging.INFO, "sqlalchemy.engine"):
        assert is_replay(send_twice(protect(engine, issue_token, mode), headers={"Idempotency-Key": "secret-key"})[1])
    assert "oncekey" in caplog.text
    assert "secret" not in caplog.text


def test_replay_gets_cors_headers_for_its_own_origin(engine: Engine, mode: str) -> None:
    app = protect(engine, create_order, mode)
    app.add_middleware(CORSMiddleware, allow_origins=["https://a.example", "https://b.example"])
    with TestClient(app) as client:
        _, retry = (client.post("/", headers={**KEY, "Origin": f"https://{host}.example"}) for host in "ab")
    assert (is_replay(retry), retry.headers["access-control-allow-origin"]) == (True, "https://b.example")


@pytest.mark.skipif("max_body_size" not in inspect.signature(FastAPI).parameters, reason="this FastAPI has no limits")
@pytest.mark.parametrize(("limit", "size", "status"), [(None, 50, 413), (100, 50, 200), (100, 150, 413), (2, 5, 413)])
def test_routes_body_limit_replaces_the_applications(engine: Engine, limit: int | None, size: int, status: int) -> None:
    async def upload(request: Request) -> None:
        await request.body()

    app, idempotency, router = FastAPI(max_body_size=10), Idempotency(engine, scope=account), APIRouter()
    idempotency.init_app(app)
    router.post("/plain")(upload)
    router.post("/protected", dependencies=[Depends(idempotency.at_most_once())])(upload)
    app.include_router(router, max_body_size=limit)
    for path in ("/plain", "/protected"):
        assert TestClient(app).post(path, headers=KEY, content=bytes(size)).status_code == status


def test_error_from_reading_the_body_reaches_the_exception_handlers(engine: Engine, mode: str) -> None:
    async def refuse() -> Any:
        raise HTTPException(413)

    def sign_up(form: SignUp, session: Db) -> None: ...

    app = protect(engine, sign_up, mode)
    app.add_middleware(lambda app: lambda scope, receive, send: app(scope, refuse, send))
    assert TestClient(app).post("/", headers=KEY, json={}).status_code == 413
