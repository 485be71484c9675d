"""A small project and its tests, as its authors would write them.

The runner creates the database with oncekey's migration. If `DATABASE_URL` is empty, the project uses SQLite.
"""

from __future__ import annotations

import asyncio
import json
import os
import re
import sys
import threading
import uuid
from base64 import b64encode
from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from datetime import timedelta
from functools import partial
from io import BytesIO
from types import SimpleNamespace
from typing import Any
from unittest import mock

import django
from django.conf import settings
from psycopg.conninfo import conninfo_to_dict
from psycopg.pq import TransactionStatus

MIDDLEWARE = "oncekey.django.IdempotencyMiddleware"
ONCEKEY = {
    "PATHS": ["/api/"],
    "EXEMPT_PATHS": ["/api/exempt"],
    "SCOPE": "oncekey.django.authenticated_user",
    "MODE": "at_most_once",
}

parameters = conninfo_to_dict(os.environ["DATABASE_URL"])
if parameters:
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": parameters.pop("dbname"), "OPTIONS": parameters}
else:
    database = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
settings.configure(
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
    SILENCED_SYSTEM_CHECKS=["oncekey.W005"],
    INSTALLED_APPS=[
        "django.contrib.auth",
        "django.contrib.contenttypes",
        "django.contrib.sessions",
        "drf_spectacular",
        "oncekey.django",
        "rest_framework.authtoken",
    ],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        MIDDLEWARE,
    ],
    DATABASES={"default": {**database, "ATOMIC_REQUESTS": True}},
    REST_FRAMEWORK={
        "DEFAULT_AUTHENTICATION_CLASSES": [
            "rest_framework.authentication.TokenAuthentication",
            "rest_framework.authentication.SessionAuthentication",
        ],
        "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
        "DEFAULT_SCHEMA_CLASS": "drf_spectacular.openapi.AutoSchema",
    },
    ONCEKEY={**ONCEKEY, "ENABLED": bool(parameters), "SWEEP_INTERVAL": None},
)
django.setup()

# ruff: noqa: E402
from asgiref.sync import markcoroutinefunction, sync_to_async
from django.contrib.auth import login
from django.contrib.auth.decorators import login_required
from django.contrib.auth.mixins import LoginRequiredMixin
from django.contrib.auth.models import Group, User
from django.core.checks import run_checks
from django.core.management import call_command
from django.db import DatabaseError, connection, connections, transaction
from django.db.backends.signals import connection_created
from django.http import HttpResponseRedirect, JsonResponse, StreamingHttpResponse
from django.template.response import SimpleTemplateResponse
from django.test import Client, RequestFactory, TestCase, TransactionTestCase, modify_settings, override_settings
from django.test.runner import DiscoverRunner
from django.test.utils import CaptureQueriesContext
from django.urls import path
from django.utils.decorators import method_decorator
from django.utils.deprecation import MiddlewareMixin
from django.views import View
from django.views.decorators.cache import never_cache
from drf_spectacular.generators import SchemaGenerator
from ninja import NinjaAPI, Router, Schema
from ninja.errors import HttpError
from rest_framework import serializers
from rest_framework.authentication import BaseAuthentication, TokenAuthentication
from rest_framework.authtoken.models import Token
from rest_framework.decorators import api_view, parser_classes
from rest_framework.exceptions import AuthenticationFailed, ValidationError
from rest_framework.generics import ListCreateAPIView
from rest_framework.parsers import BaseParser
from rest_framework.views import APIView

import oncekey
from oncekey.django import IdempotentMixin, authenticated_user, idempotent, visitor
from oncekey.django._state import RequestState


def entries() -> list[str]:
    return [name.partition(":")[0] for name in Group.objects.order_by("id").values_list("name", flat=True)]


def insert(name: str) -> int:
    return Group.objects.create(name=f"{name}:{uuid.uuid4()}").pk


class EntrySerializer(serializers.Serializer):
    name = serializers.CharField()

    def create(self, validated_data: Any) -> Any:
        name = validated_data["name"]
        insert(name)
        transaction.on_commit(lambda: None)
        if name == "declined":
            raise ValidationError(str(uuid.uuid4()))
        if name == "crash":
            raise RuntimeError
        return {"name": str(uuid.uuid4())}


@method_decorator(never_cache, name="dispatch")
class ThirdParty(ListCreateAPIView):
    serializer_class = EntrySerializer
    queryset = Group.objects.none()


class Asynchronous(ThirdParty):
    """Like the views of adrf."""

    view_is_async = True

    async def dispatch(self, *args: Any, **kwargs: Any) -> Any:
        return await sync_to_async(super().dispatch)(*args, **kwargs)


class AtMostOnce(IdempotentMixin, ThirdParty):
    idempotency_options = {"mode": "at_most_once"}  # noqa: RUF012


class Transactional(IdempotentMixin, ThirdParty):
    idempotency_options = {"mode": "transactional"}  # noqa: RUF012


@idempotent(mode="at_most_once", scope=lambda request: "visitors", key_from=["form:key"], store_set_cookie=True)
def sign_up(request: Any) -> Any:
    login(request, User.objects.create(username=request.POST["username"]))
    return HttpResponseRedirect("/welcome")


def check_out_as_guest(request: Any) -> Any:
    order = insert("order")
    request.session.flush()
    login(request, User.objects.create(username=f"customer {order}"))
    return JsonResponse({"order": order})


def token_views(read: Callable[[Any], str | None], sign_in: Callable[..., None] = lambda *_: None) -> tuple[Any, ...]:
    """Returns a listed and a decorated checkout, whose authentication takes its token from `read(request)`."""

    class Authentication(BaseAuthentication):
        def authenticate(self, request: Any) -> Any:
            token = Token.objects.filter(key=read(request)).first()
            return token and (token.user, token)

    class Checkout(APIView):
        authentication_classes = (Authentication,)
        permission_classes = ()

        def post(self, request: Any) -> Any:
            token = Token.objects.earliest("created")
            sign_in(request, token.user)
            response = JsonResponse({"order": insert("order")})
            response.set_cookie("token", token.key)
            return response

    class Decorated(IdempotentMixin, Checkout):
        idempotency_options = {"mode": "at_most_once"}  # noqa: RUF012

    return path("api/listed", Checkout.as_view()), path("decorated", Decorated.as_view())


def user_or_session(request: Any) -> Any:
    return authenticated_user(request) or request.session.session_key


def issue_token(request: Any) -> Any:
    return JsonResponse({"token": "secret-body"}, headers={"X-Token": "secret-header", "X-Kept": "kept"})


def fulfill(checkout_id: str, *, join: bool = False) -> int:
    return oncekey.once(connection, lambda _: insert("order"), scope="checkouts", key=checkout_id, join=join)


@transaction.non_atomic_requests
@idempotent(mode="at_most_once")
def checkout(request: Any) -> Any:
    return JsonResponse({"order": fulfill("checkout")})


@idempotent(mode="transactional")
def find_nothing(request: Any) -> Any:
    raise LookupError


@idempotent(mode="transactional")
def batch(request: Any) -> Any:
    with suppress(LookupError):
        find_nothing(request)
    return JsonResponse({"id": insert("a")})


def strip_role(request: Any) -> Any:
    del request.META["HTTP_X_ROLE"]
    return JsonResponse({"role": request.headers.get("X-Role")})


def fill_cart(request: Any) -> Any:
    request.session["cart"] = 1
    return JsonResponse({})


class NewEntry(Schema):
    name: str


def create_entry(request: Any, entry: NewEntry) -> int:
    entry_id = insert(entry.name)
    if entry.name == "declined":
        raise HttpError(402, str(uuid.uuid4()))
    return entry_id


class CallView(MiddlewareMixin):
    def process_view(self, request: Any, view: Any, args: Any, kwargs: Any) -> Any:
        return view(request, *args, **kwargs)


def wrap_in_transaction(get_response: Any) -> Any:
    return transaction.atomic(get_response)


ninja = NinjaAPI()
ninja.post("/at-most-once")(idempotent(mode="at_most_once")(create_entry))
ninja.post("/transactional")(idempotent(mode="transactional")(create_entry))

urlpatterns = [
    path("api/entries", ThirdParty.as_view()),
    path("api/async", transaction.non_atomic_requests(markcoroutinefunction(Asynchronous.as_view()))),
    path("api/exempt", ThirdParty.as_view()),
    path("api/function", lambda request: JsonResponse({"id": insert("a")})),
    path("api/transactional", Transactional.as_view()),
    path("at-most-once", AtMostOnce.as_view()),
    path("notes", idempotent(mode="transactional", key_from=["query:key"])(lambda request: JsonResponse(request.POST))),
    path("transactional", Transactional.as_view()),
    path("sign-up", sign_up),
    path("token/bodiless", idempotent(mode="at_most_once", store_body=False, drop_headers=["X-Token"])(issue_token)),
    path("token/at-most-once", idempotent(mode="at_most_once", drop_headers=["X-Token"])(issue_token)),
    path("token/transactional", idempotent(mode="transactional", drop_headers=["X-Token"])(issue_token)),
    path("checkout", checkout),
    path("batch", batch),
    path("api/guest", check_out_as_guest),
    path("api/cart", fill_cart),
    path("api/role", strip_role),
    path("ninja/", ninja.urls),
]


def is_replay(response: Any) -> bool:
    return response.get("Idempotent-Replayed") == "true"


def stored_records() -> str:
    with connection.cursor() as cursor:
        cursor.execute("SELECT * FROM oncekey.idempotency_keys")
        # psycopg2 returns binary columns as memoryviews, whose text would hide a stored secret from the tests.
        return str([bytes(value) if isinstance(value, memoryview) else value for row in cursor for value in row])


def failed_checks(**options: Any) -> list[str]:
    return [
        message.id
        for message in run_checks(**options)
        if message.id.startswith("oncekey") and not message.is_silenced()
    ]


class SignedIn:
    def setUp(self) -> None:
        self.user = User.objects.create(username="alice")
        self.token = Token.objects.create(user=self.user)
        self.client.force_login(self.user)

    def post(self, url: str, name: str = "a", key: str | None = "key", token: Token | None = None) -> Any:
        headers = {"Idempotency-Key": key} if key else {}
        client = self.client if token is None else Client(headers={"Authorization": f"Token {token.key}"})
        return client.post(url, {"name": name}, content_type="application/json", headers=headers)


class Requests(SignedIn):
    """These must pass with and without the transaction of a `TestCase`. They all use the same key."""

    def check_retry(self, url: str, name: str, status: int, expected: list[str]) -> None:
        first, retry = self.post(url, name), self.post(url, name)
        assert (first.status_code, is_replay(first)) == (status, False), first.content
        assert (retry.status_code, is_replay(retry), retry.content) == (status, True, first.content)
        assert entries() == expected

    def test_at_most_once_view_is_replayed(self) -> None:
        self.check_retry("/at-most-once", "a", 201, ["a"])

    def test_decorated_action_cannot_silently_drop_its_views_scope(self) -> None:
        with self.assertRaisesMessage(oncekey.ConfigurationError, "pass `scope` to the decorator"):

            class Tenanted(AtMostOnce):
                def get_idempotency_scope(self, request: Any) -> Any:
                    return ("tenant", request.user.pk)

                @method_decorator(idempotent(mode="at_most_once", store_body=False))
                def post(self, request: Any) -> Any: ...

    def test_request_without_a_claim_has_a_random_operation(self) -> None:
        def show(request: Any) -> Any:
            return JsonResponse({"id": oncekey.current_operation().id})

        with override_settings(ROOT_URLCONF=(path("", idempotent(mode="at_most_once", require_key=False)(show)),)):
            responses = [self.client.post("/"), self.client.post("/"), self.client.get("/")]
        assert len({response.json()["id"] for response in responses}) == 3

    @override_settings(ONCEKEY={**ONCEKEY, "MODE": "atomic_requests", "SWEEP_INTERVAL": None})
    def test_listed_view_can_be_transactional(self) -> None:
        self.check_retry("/api/entries", "a", 201, ["a"])
        self.client.raise_request_exception = False
        for name, is_recorded in [("declined", True), ("crash", False)]:
            with self.assertLogs("django.request"):
                assert [is_replay(self.post("/api/entries", name, key=name)) for _ in range(2)] == [False, is_recorded]
        assert entries() == ["a"]

    def test_view_must_name_its_mode(self) -> None:
        for options in ({}, {"transactional": True}, {"mode": "at-most-once"}, {"mode": "atomic_requests"}):
            with self.assertRaisesMessage(oncekey.ConfigurationError, "need the mode"):
                idempotent(**options)
            with self.assertRaisesMessage(oncekey.ConfigurationError, "need the mode"):
                type("Orders", (Transactional,), {"idempotency_options": options})

    def test_mode_that_would_have_no_effect_is_refused(self) -> None:
        with self.assertRaisesMessage(oncekey.ConfigurationError, "below `api.post`"):
            idempotent(mode="transactional")(Router().post("/")(lambda request: None))
        view = type("Orders", (ThirdParty,), {"idempotency_options": {"mode": "transactional"}}).as_view()
        with override_settings(ROOT_URLCONF=(path("", view),), ONCEKEY={}), self.assertLogs("django.request"):
            assert failed_checks() == ["oncekey.E001"]
            with self.assertRaisesMessage(oncekey.ConfigurationError, "lacks IdempotentMixin"):
                self.post("/")

    def test_subclass_cannot_lose_its_mode_by_setting_another_option(self) -> None:
        with self.assertRaisesMessage(oncekey.ConfigurationError, "need the mode"):

            class Bodiless(Transactional):
                idempotency_options = {"store_body": False}  # noqa: RUF012

    def test_advice_for_a_resumable_class_works(self) -> None:
        class Plain(View):
            @method_decorator(idempotent(mode="resumable"))
            def post(self, request: Any) -> Any:
                return issue_token(request)

        class Api(IdempotentMixin, APIView):
            idempotency_options = {"mode": "resumable"}  # noqa: RUF012

            def post(self, request: Any) -> Any:
                return issue_token(request)

        for view_class in (Plain, Api):
            with override_settings(ROOT_URLCONF=(path("", view_class.as_view()),)):
                (error,) = [message for message in run_checks() if not message.is_silenced()]
            assert error.msg.startswith(f"{view_class.__name__} is resumable")
            decorator = eval(re.findall(r"@(method_decorator\(.*?\))", error.hint)[0])
            with override_settings(ROOT_URLCONF=(path("", decorator(view_class).as_view()),)):
                assert failed_checks() == []
                assert [is_replay(self.post("/", key=view_class.__name__)) for _ in range(2)] == [False, True]

    def test_resumable_view_is_refused_in_a_transaction(self) -> None:
        with override_settings(ROOT_URLCONF=(path("", idempotent(mode="resumable")(issue_token)),)):
            assert failed_checks() == ["oncekey.E003"]
            with self.assertRaisesMessage(oncekey.ConfigurationError, "non_atomic"), self.assertLogs("django.request"):
                self.post("/")
        view = transaction.non_atomic_requests(idempotent(mode="resumable")(issue_token))
        with override_settings(ROOT_URLCONF=(path("", view),)):
            assert failed_checks() == []
            self.check_retry("/", "a", 200, [])

    def test_action_keeps_its_views_options(self) -> None:
        class Secretive(IdempotentMixin, ThirdParty):
            idempotency_options = {"mode": "at_most_once", "store_body": False}  # noqa: RUF012

        with self.assertRaisesMessage(oncekey.ConfigurationError, "pass `store_body` to the decorator"):

            class Decorated(Secretive):
                @method_decorator(idempotent(mode="at_most_once"))
                def post(self, request: Any) -> Any: ...

        with override_settings(ROOT_URLCONF=(path("", Secretive.as_view(idempotency_options={"require_key": True})),)):
            self.post("/", "a")
            assert self.post("/", "a")["Oncekey-Problem"] == "response-not-stored"

    def test_transactional_view_is_replayed(self) -> None:
        self.check_retry("/transactional", "a", 201, ["a"])

    def test_request_from_an_atomic_block_of_the_test_is_replayed(self) -> None:
        with transaction.atomic():
            self.check_retry("/at-most-once", "a", 201, ["a"])

    def test_at_most_once_record_survives_the_views_rollback(self) -> None:
        self.check_retry("/at-most-once", "declined", 400, [])

    def test_transactional_record_survives_the_views_rollback(self) -> None:
        self.check_retry("/transactional", "declined", 400, [])

    def test_caught_exception_of_an_inner_view_rolls_nothing_back(self) -> None:
        self.check_retry("/batch", "a", 200, ["a"])

    def test_inner_view_needs_the_scope_and_the_mode_of_its_caller(self) -> None:
        def urls(outer: str = "at_most_once", mode: str = "at_most_once", **options: Any) -> tuple[Any, ...]:
            inner = idempotent(mode=mode, **options)(lambda _: JsonResponse({"order": insert("order")}))
            return (path("", idempotent(mode=outer)(lambda request: inner(request))),)

        for key, value in {"scope": lambda _: "other", "mode": "transactional", "outer": "transactional"}.items():
            refusal = self.assertRaisesMessage(oncekey.ConfigurationError, "another scope or mode")
            with override_settings(ROOT_URLCONF=urls(**{key: value})), self.assertLogs("django.request"), refusal:
                self.post("/", key=key)
        with override_settings(ROOT_URLCONF=urls()):
            self.check_retry("/", "a", 200, ["order"])

    def test_inner_view_that_gets_a_new_request_names_that_cause(self) -> None:
        inner = idempotent(mode="transactional")(lambda _: JsonResponse({"order": insert("order")}))
        outer = idempotent(mode="transactional")(lambda _: inner(RequestFactory().post("/item")))
        refusal = self.assertRaisesMessage(oncekey.ConfigurationError, "another view built a new request")
        with override_settings(ROOT_URLCONF=(path("", outer),)), self.assertLogs("django.request"), refusal:
            self.post("/")

    def check_calls(self, failures: list[bool], expected: list[str], *, is_atomic_request: bool = False) -> None:
        """Code around a transactional view calls it once for each item, and logs its exceptions."""

        @idempotent(mode="transactional")
        def view(request: Any, number: int) -> Any:
            insert(f"call {number}")
            if failures[number]:
                raise TimeoutError
            return JsonResponse({})

        def wrapper(request: Any) -> Any:
            response = JsonResponse({"fallback": True})
            for number in range(len(failures)):
                try:
                    response = view(request, number)
                except TimeoutError:
                    insert("log")
            return response

        outermost = wrapper if is_atomic_request else transaction.non_atomic_requests(wrapper)
        with override_settings(ROOT_URLCONF=(path("", outermost),)):
            self.check_retry("/", "a", 200, expected)

    def test_fallback_after_an_exception_keeps_its_writes(self) -> None:
        self.check_calls([True], ["log"])

    def test_fallback_in_an_atomic_request_keeps_its_writes(self) -> None:
        self.check_calls([True], ["log"], is_atomic_request=True)

    def test_failed_call_in_an_atomic_request_is_undone(self) -> None:
        self.check_calls([False, True, False], ["call 0", "log", "call 2"], is_atomic_request=True)

    def test_exception_rolls_back_before_a_decorator_calls_the_view_again(self) -> None:
        self.check_calls([True, True, False], ["log", "log", "call 2"])

    def test_exception_rolls_back_before_an_asynchronous_view_is_called_again(self) -> None:
        @idempotent(mode="transactional")
        async def view(request: Any, name: str) -> Any:
            await sync_to_async(insert)(name)
            if name == "failed":
                raise TimeoutError
            return JsonResponse({})

        @transaction.non_atomic_requests
        async def wrapper(request: Any) -> Any:
            with suppress(TimeoutError):
                await view(request, "failed")
            return await view(request, "order")

        with override_settings(ROOT_URLCONF=(path("", wrapper),)):
            self.check_retry("/", "a", 200, ["order"])

    def test_resumable_view_keeps_its_steps_when_a_decorator_calls_it_again(self) -> None:
        @idempotent(mode="resumable")
        def view(request: Any, fails: bool) -> Any:
            order = oncekey.current_operation().step("save", connection, lambda _: insert("order"))
            if fails:
                raise TimeoutError
            return JsonResponse({"order": order})

        @transaction.non_atomic_requests
        def wrapper(request: Any) -> Any:
            with suppress(TimeoutError):
                view(request, fails=True)
            return view(request, fails=False)

        with override_settings(ROOT_URLCONF=(path("", wrapper),)):
            self.check_retry("/", "a", 200, ["order"])

    def test_caught_exception_of_an_inner_view_keeps_oncekeys_own_transaction(self) -> None:
        @transaction.non_atomic_requests
        @idempotent(mode="transactional")
        def view(request: Any) -> Any:
            insert("order")
            return batch(request)

        with override_settings(ROOT_URLCONF=(path("", view),)):
            self.check_retry("/", "a", 200, ["order", "a"])

    def test_exception_of_a_later_call_keeps_the_writes_of_an_earlier_one(self) -> None:
        self.check_calls([False, True, False], ["call 0", "call 1", "log", "call 2"])

    def test_success_whose_session_was_not_saved_is_not_replayed(self) -> None:
        self.client.raise_request_exception = False
        failure = mock.patch("django.contrib.sessions.backends.db.SessionStore.save", side_effect=OSError)
        with self.assertLogs("django.request"):
            with failure:
                assert self.post("/api/cart").status_code == 500
            assert self.post("/api/cart").status_code == 500

    def test_large_body_is_refused_even_if_its_caller_is_unknown(self) -> None:
        self.client.logout()
        assert self.post("/api/function", "a" * 2**20)["Oncekey-Problem"] == "body-too-large"

    def test_header_of_the_test_client_need_not_be_text(self) -> None:
        for value in (uuid.uuid4(), 7, b"bytes"):
            headers = {"Idempotency-Key": value, "X-Trace": None}
            assert [is_replay(self.client.post("/api/function", headers=headers)) for _ in range(2)] == [False, True]
        assert self.client.post("/api/function", headers={"Idempotency-Key": None})["Oncekey-Problem"] == "key-missing"

    def test_header_can_still_be_removed_after_the_claim(self) -> None:
        response = self.client.post("/api/role", headers={"Idempotency-Key": "key", "X-Role": "admin"})
        assert response.json() == {"role": None}

    def test_crash_rolls_back_only_the_request(self) -> None:
        insert("fixture")
        self.client.raise_request_exception = False
        for url, is_recorded in [("/at-most-once", True), ("/transactional", False), ("/api/entries", True)]:
            with self.assertLogs("django.request"):
                first, retry = (self.post(url, "crash", key=url) for _ in range(2))
            assert (first.status_code, retry.status_code, is_replay(retry)) == (500, 500, is_recorded), url
        assert entries() == ["fixture"]

    def test_listed_path_is_protected_for_each_token_until_it_is_revoked(self) -> None:
        """R1."""
        other = Token.objects.create(user=User.objects.create(username="bob"))
        responses = [self.post("/api/entries", token=token) for token in (self.token, other, self.token)]
        assert [(r.status_code, is_replay(r)) for r in responses] == [(201, False), (201, False), (201, True)]
        Token.objects.filter(user=self.user).delete()
        assert self.post("/api/entries", token=self.token).status_code == 401
        assert entries() == ["a", "a"]

    def test_listed_path_needs_a_key_unless_it_is_exempt_or_read(self) -> None:
        assert self.post("/api/entries", key=None)["Oncekey-Problem"] == "key-missing"
        assert self.client.get("/api/entries").status_code == 200
        assert [self.post("/api/exempt", key=key).status_code for key in (None, "key", "key")] == [201] * 3
        assert entries() == ["a"] * 3

    def test_listed_function_is_protected_for_the_sessions_user(self) -> None:
        self.check_retry("/api/function", "a", 200, ["a"])
        self.client.logout()
        with self.assertLogs("oncekey", "ERROR") as logs:
            assert not is_replay(self.post("/api/function"))
        assert "ran unprotected" in logs.output[0]

    def test_temporary_failure_of_authentication_does_not_leave_the_view_unprotected(self) -> None:
        for url in ("/api/entries", "/api/async"):
            results = [AuthenticationFailed("try again"), *[(self.user, self.token)] * 3]
            with mock.patch.object(TokenAuthentication, "authenticate", side_effect=results):
                refused, first, retry = (self.post(url, name=url, key=url, token=self.token) for _ in range(3))
            assert (refused.json(), is_replay(first), is_replay(retry)) == ({"detail": "try again"}, False, True)
        assert entries() == ["/api/entries", "/api/async"]

    def test_key_for_an_unlisted_path_is_reported(self) -> None:
        with override_settings(ONCEKEY={**ONCEKEY, "PATHS": ["/v2/"]}), self.assertLogs("oncekey") as logs:
            for url in ("/api/exempt", "/ninja/at-most-once?name=a", "/api/entries"):
                self.post(url)
        (warning,) = logs.output
        assert "/api/entries ran unprotected" in warning

    @modify_settings(MIDDLEWARE={"prepend": f"{__name__}.CallView"})
    def test_middleware_that_calls_a_listed_view_by_itself_is_reported(self) -> None:
        with self.assertLogs("oncekey", "ERROR") as logs:
            for url in ("/api/exempt", "/api/transactional", "/api/function"):
                assert self.post(url, name=url, key=url).status_code < 300
        (error,) = logs.output
        assert "/api/function ran unprotected, because another middleware" in error

    def test_listed_view_keeps_its_own_mode(self) -> None:
        self.check_retry("/api/transactional", "a", 201, ["a"])

    def test_session_gets_no_replay_without_its_csrf_token(self) -> None:
        self.check_retry("/api/entries", "a", 201, ["a"])
        self.client = Client(enforce_csrf_checks=True)
        self.client.force_login(self.user)
        assert self.post("/api/entries").status_code == 403

    def test_double_click_on_a_form_signs_up_once_and_signs_in(self) -> None:
        """R6. The browser keeps only the second response."""
        browser = Client()
        first, second = (c.post("/sign-up", {"key": "key", "username": "carol"}) for c in (Client(), browser))
        assert (first.status_code, second.status_code, second["Location"]) == (302, 302, "/welcome")
        assert is_replay(second)
        assert second.cookies["sessionid"].value == first.cookies["sessionid"].value
        assert second.cookies["sessionid"]["httponly"]
        assert browser.get("/at-most-once").wsgi_request.user.username == "carol"
        assert browser.post("/sign-up", {"username": "dave"})["Oncekey-Problem"] == "key-missing"

    def test_servers_copy_of_the_content_type_changes_nothing(self) -> None:
        """nginx's `uwsgi_params`, Zappa, apig-wsgi and Azure Functions also set `HTTP_CONTENT_TYPE`."""
        form = "application/x-www-form-urlencoded"
        post = partial(self.client.post, "/sign-up", "key=key&username=carol", form)
        assert post(HTTP_CONTENT_TYPE=form).status_code == 302
        assert is_replay(post())
        assert is_replay(post(HTTP_CONTENT_TYPE="text/plain"))  # Middleware has corrected `CONTENT_TYPE`.

    def test_empty_content_type_counts_as_none(self) -> None:
        post = partial(self.client.generic, "POST", "/api/function", HTTP_IDEMPOTENCY_KEY="key")
        assert post(CONTENT_TYPE="").status_code == 200
        assert is_replay(post())
        assert is_replay(post(CONTENT_TYPE="", HTTP_CONTENT_TYPE="text/plain"))
        assert post(HTTP_CONTENT_TYPE="text/plain").status_code == 409

    def test_body_without_a_length_is_compared(self) -> None:
        """Over HTTP/2, for example under Granian, such a body has no `Transfer-Encoding` either."""
        post = partial(self.client.generic, "POST", "/api/function", HTTP_IDEMPOTENCY_KEY="key")
        inputs = ({"wsgi.input": BytesIO(body), "wsgi.input_terminated": True} for body in (b"a", b"a", b"b"))
        assert [post(**each).status_code for each in inputs] == [200, 200, 409]

    @modify_settings(MIDDLEWARE={"prepend": "django.middleware.csrf.CsrfViewMiddleware"})
    def test_value_in_a_consumed_form_cannot_imitate_another_field(self) -> None:
        browser = Client(enforce_csrf_checks=True, HTTP_X_CSRFTOKEN="a" * 32)
        browser.force_login(self.user)
        browser.cookies["csrftoken"] = "a" * 32

        def post(key: str, parts: bytes) -> tuple[int, bool]:
            body, content_type = parts + b"\r\n--B--", "multipart/form-data; boundary=B"
            response = browser.post(f"/notes?key={key}", body, content_type)  # With a header, oncekey keeps the body.
            return response.status_code, is_replay(response)

        head = b'--B\r\nContent-Disposition: form-data; name="%s"\r\n'
        value = b"hello\r\n" + head % b"plan" + b"\r\nfree"
        two_fields = head % b"note" + b"\r\n" + value
        one_field = head % b"note" + b"Content-Transfer-Encoding: base64\r\n\r\n" + b64encode(value)
        assert [post("a", two_fields), post("a", one_field)] == [(200, False), (409, False)]
        assert [post("b", one_field), post("b", one_field)] == [(200, False), (200, True)]

    @override_settings(ONCEKEY={**ONCEKEY, "SCOPE": visitor, "SWEEP_INTERVAL": None})
    def test_guest_who_is_signed_in_by_the_checkout_orders_once(self) -> None:
        assert failed_checks() == ["oncekey.E004"]
        with modify_settings(MIDDLEWARE={"prepend": "oncekey.django.VisitorMiddleware"}):
            guest, unlucky_guest, stranger = Client(), Client(), Client()
            page = guest.get("/api/cart")
            assert (page["Cache-Control"], page.cookies["oncekey-visitor"]["httponly"]) == ("private", True)
            assert "oncekey-visitor" not in guest.get("/api/cart").cookies
            unlucky_guest.cookies = deepcopy(guest.cookies)  # The same browser, if the response is lost.
            stranger.get("/api/cart")
            clients = [guest, guest, unlucky_guest, stranger]
            responses = [client.post("/api/guest", headers={"Idempotency-Key": "key"}) for client in clients]
        assert [is_replay(response) for response in responses] == [False, True, True, False]
        assert entries() == ["order", "order"]
        assert guest.cookies["oncekey-visitor"].value not in stored_records()

    @override_settings(ONCEKEY={**ONCEKEY, "SCOPE": visitor, "SWEEP_INTERVAL": None}, SESSION_COOKIE_SAMESITE="Strict")
    @modify_settings(MIDDLEWARE={"prepend": "oncekey.django.VisitorMiddleware"})
    def test_guest_keeps_its_scope_behind_a_password_prompt(self) -> None:
        self.client = Client(headers={"Authorization": "Basic c3RhZ2luZzpzZWNyZXQ="})
        assert self.client.get("/api/cart").cookies["oncekey-visitor"]["samesite"] == "Lax"
        assert [is_replay(self.post("/api/guest")) for _ in range(2)] == [False, True]

    @override_settings(ONCEKEY={**ONCEKEY, "SCOPE": visitor, "SWEEP_INTERVAL": None})
    def test_guest_keeps_its_scope_when_the_checkout_issues_a_token_cookie_and_a_session(self) -> None:
        views = token_views(lambda request: request.COOKIES.get("token"), sign_in=login)
        for url in ("/api/listed", "/decorated"):
            self.client = Client()
            self.client.cookies["oncekey-visitor"] = uuid.uuid4().hex
            with override_settings(ROOT_URLCONF=views):
                assert [is_replay(self.post(url)) for _ in range(2)] == [False, True]
        assert entries() == ["order"] * 2

    @override_settings(
        ONCEKEY={**ONCEKEY, "SCOPE": visitor, "SWEEP_INTERVAL": None},
        ROOT_URLCONF=token_views(lambda request: request.headers.get("X-Api-Key")),
    )
    def test_api_keys_do_not_share_the_scope_of_their_cookie(self) -> None:
        other = Token.objects.create(user=User.objects.create(username="bob"))
        self.client = Client()
        self.client.cookies["oncekey-visitor"] = uuid.uuid4().hex
        for url in ("/api/listed", "/decorated"):
            for token in (self.token, other):
                self.client.defaults["HTTP_X_API_KEY"] = token.key
                assert [is_replay(self.post(url, key=url)) for _ in range(2)] == [False, True]

    @override_settings(ONCEKEY={**ONCEKEY, "SCOPE": visitor, "SWEEP_INTERVAL": None})
    def test_authenticator_sees_only_the_real_request(self) -> None:
        read = mock.Mock(side_effect=lambda request: request.COOKIES["token"])
        self.client = Client()
        self.client.cookies.load({"oncekey-visitor": uuid.uuid4().hex, "token": self.token.key})
        with override_settings(ROOT_URLCONF=token_views(read)):
            for url, runs in (("/api/listed", 2), ("/decorated", 1)):
                read.reset_mock()
                assert (self.post(url, key=url).status_code, read.call_count) == (200, runs)

    def test_page_cache_must_not_skip_the_visitors_cookie(self) -> None:
        update, fetch = (f"django.middleware.cache.{name}CacheMiddleware" for name in ("Update", "FetchFrom"))
        visitors = "oncekey.django.VisitorMiddleware"
        urls = (path("page", lambda _: JsonResponse({"made": uuid.uuid4()})),)
        for last, errors in (([fetch, visitors], ["oncekey.E004"]), ([visitors, fetch], [])):
            with override_settings(MIDDLEWARE=[update, *last, MIDDLEWARE], ROOT_URLCONF=urls):
                assert failed_checks() == errors
                url, regular = f"/page?{uuid.uuid4()}", Client()
                regular.cookies["oncekey-visitor"] = uuid.uuid4().hex
                first, cached = regular.get(url), Client().get(url)
                assert cached.content == first.content
                assert ("oncekey-visitor" in cached.cookies) == (not errors)

    def test_redirect_to_the_login_page_frees_the_key_only_if_it_refuses_the_request(self) -> None:
        class Members(LoginRequiredMixin, View):
            login_url = "/shop/enter"
            post = staticmethod(issue_token)

        views = [login_required(issue_token), Members.as_view()]
        if django.VERSION >= (5, 1):
            views.append(login_required(issue_token, login_url="/shop/enter"))
        urls = (
            *(path(f"api/{number}", view) for number, view in enumerate(views)),
            path("api/sign-up", lambda _: HttpResponseRedirect(f"{settings.LOGIN_URL}?next=/welcome")),
        )
        for mode in ("at_most_once", "atomic_requests"):
            options = {**ONCEKEY, "SCOPE": lambda _: mode, "MODE": mode}  # noqa: B023
            with override_settings(ROOT_URLCONF=urls, ONCEKEY={**options, "SWEEP_INTERVAL": None}):
                self.client.logout()
                assert [is_replay(self.post("/api/sign-up", key="other")) for _ in range(2)] == [False, True]
                post = [partial(self.post, f"/api/{number}", key=str(number)) for number in range(len(views))]
                assert {each().status_code for each in post} == {302}
                self.client.force_login(self.user)
                assert {(each().status_code, is_replay(each())) for each in post} == {(200, True)}

    def test_guest_cannot_choose_the_scope_of_a_user(self) -> None:
        token = Token.objects.create(user=User.objects.create(pk=12345678, username="bob"))
        for scope in (visitor, user_or_session):
            with override_settings(ONCEKEY={**ONCEKEY, "SCOPE": scope, "SWEEP_INTERVAL": None}):
                assert self.post("/api/entries", token=token).status_code == 201
                self.client = Client()
                self.client.cookies.load("sessionid=12345678; oncekey-visitor=12345678")
                assert self.post("/api/entries").status_code == 401

    @override_settings(ONCEKEY={**ONCEKEY, "SCOPE": user_or_session, "SWEEP_INTERVAL": None})
    def test_session_key_is_not_stored_as_a_scope(self) -> None:
        self.client = Client()
        self.client.get("/api/cart")
        self.check_retry("/api/function", "a", 200, ["a"])
        assert self.client.session.session_key not in stored_records()

    @override_settings(ONCEKEY={**ONCEKEY, "SCOPE": visitor, "SWEEP_INTERVAL": None})
    def test_visitor_with_a_token_keeps_its_scope_whatever_its_cookies_are(self) -> None:
        other = Token.objects.create(user=User.objects.create(username="bob"))
        self.client.cookies["oncekey-visitor"] = uuid.uuid4().hex
        for token in (self.token, other):
            self.client.defaults["HTTP_AUTHORIZATION"] = f"Token {token.key}"
            assert not is_replay(self.post("/api/entries"))
            assert is_replay(self.post("/api/entries", token=token))

    @override_settings(ONCEKEY={**ONCEKEY, "SCOPE": visitor, "SWEEP_INTERVAL": None})
    @modify_settings(MIDDLEWARE={"prepend": "oncekey.django.VisitorMiddleware"})
    def test_session_that_is_older_than_the_cookie_keeps_its_scope(self) -> None:
        before = deepcopy(self.client.cookies)
        assert not is_replay(self.post("/api/guest"))
        assert is_replay(self.post("/api/guest"))
        for loads_a_page in (False, True):
            self.client.cookies = deepcopy(before)  # The response was lost.
            if loads_a_page:
                self.client.get("/api/cart")
            assert [is_replay(self.post("/api/guest")) for _ in range(2)] == [True, True]
        assert entries() == ["order"]

    def test_secrets_stay_out_of_records_and_statements(self) -> None:
        """R7."""
        first, retry = self.post("/token/bodiless"), self.post("/token/bodiless")
        assert (first["X-Token"], retry["Oncekey-Problem"]) == ("secret-header", "response-not-stored")
        assert "secret" not in stored_records()
        for mode in ("at-most-once", "transactional"):
            with CaptureQueriesContext(connection) as queries:
                first, retry = (self.post(f"/token/{mode}", key=f"secret-{mode}") for _ in range(2))
            assert (retry.content, retry["X-Kept"], retry.get("X-Token")) == (first.content, "kept", None)
            assert "secret" not in str(queries.captured_queries)

    def test_at_most_once_ninja_operation_with_postponed_annotations_is_replayed(self) -> None:
        """R10."""
        self.check_retry("/ninja/at-most-once", "a", 200, ["a"])

    def test_transactional_ninja_operation_rolls_back_after_an_exception(self) -> None:
        self.check_retry("/ninja/transactional", "declined", 402, [])

    def test_view_and_webhook_share_one_key(self) -> None:
        """R3."""
        assert self.post("/checkout").json() == {"order": fulfill("checkout")}
        assert entries() == ["order"]

    def test_once_refuses_an_open_transaction_unless_it_joins(self) -> None:
        with suppress(LookupError), transaction.atomic():
            with self.assertRaisesMessage(oncekey.TransactionError, "join=True"):
                fulfill("key")
            fulfill("key", join=True)
            raise LookupError
        assert entries() == []
        with transaction.atomic():
            order = fulfill("key", join=True)
        assert (fulfill("key"), entries()) == (order, ["order"])

    @modify_settings(MIDDLEWARE={"prepend": f"{__name__}.wrap_in_transaction"})
    def test_transaction_of_middleware_suits_only_a_transactional_view(self) -> None:
        """P18."""
        self.check_retry("/transactional", "a", 201, ["a"])
        with self.assertRaisesMessage(oncekey.ConfigurationError, "ATOMIC_REQUESTS"), self.assertLogs("django.request"):
            self.post("/at-most-once", key="other")


class InTestCase(Requests, TestCase):
    async def test_async_client_is_replayed(self) -> None:
        await sync_to_async(self.async_client.force_login)(self.user)
        for url in ("/at-most-once", "/transactional", "/api/entries"):
            post = partial(self.async_client.post, url, {"name": "a"}, headers={"Idempotency-Key": url})
            first, retry = await post(), await post()
            assert (first.status_code, is_replay(retry), retry.content) == (201, True, first.content)

    def test_on_commit_callbacks_can_be_captured(self) -> None:
        for url in ("/at-most-once", "/transactional"):
            with self.captureOnCommitCallbacks() as callbacks:
                for name in ("a", "a", "declined"):
                    self.post(url, name, key=url + name)
            assert len(callbacks) == 1

    def test_openapi_has_the_key_and_not_our_docstring(self) -> None:
        """R10."""
        document = SchemaGenerator().get_schema(public=True)
        for url in ("/at-most-once", "/transactional", "/api/entries"):
            operations = document["paths"][url]
            assert [parameter["name"] for parameter in operations["post"]["parameters"]] == ["Idempotency-Key"]
            assert "409" not in operations["post"]["responses"]
            assert not operations["post"].get("description")
            assert "parameters" not in operations["get"]
        assert "parameters" not in document["paths"]["/api/exempt"]["post"]

    def test_system_checks_report_bad_settings(self) -> None:
        assert failed_checks(include_deployment_checks=True) == []
        for setting, text in [
            ({**ONCEKEY, "TTL": 48}, "ttl must be"),
            ({**ONCEKEY, "MODE": "transactional"}, "Django decides what commits"),
            ({"PATHS": ["/api/"]}, 'needs the "MODE"'),
            ({**ONCEKEY, "COMMITS_BEFORE_RESPONSE": True}, "is for FastAPI"),
            ({"MODE": "atomic_requests"}, "list the paths"),
            ({**ONCEKEY, "PATHS": ["api/"]}, 'start with "/"'),
            ({**ONCEKEY, "SCOPE": "no.such"}, "cannot import"),
            ({"PATHS": ["/api/"], "MODE": "at_most_once"}, 'needs a "SCOPE"'),
            ({}, "Transactional has no scope"),
        ]:
            with override_settings(ONCEKEY=setting):
                (error,) = run_checks()
            assert (error.id, text in error.msg) == ("oncekey.E001", True), error
        with modify_settings(MIDDLEWARE={"append": "django.middleware.gzip.GZipMiddleware"}):
            assert failed_checks() == ["oncekey.W001"]
        with override_settings(ONCEKEY={**ONCEKEY, "MAX_REQUEST_SIZE": 10_000_000}):
            assert failed_checks() == ["oncekey.W004"]
        with override_settings(SILENCED_SYSTEM_CHECKS=[]):
            assert failed_checks() == ["oncekey.W005"]
        with override_settings(DATABASE_ROUTERS=[object()]):
            assert failed_checks() == []  # There is no second database.
        for databases in ({"default": {}}, {"default": {"ATOMIC_REQUESTS": True}, "other": {"ATOMIC_REQUESTS": True}}):
            with (
                override_settings(ONCEKEY={**ONCEKEY, "MODE": "atomic_requests"}),
                mock.patch.dict(settings.DATABASES, databases),
            ):
                (error,) = run_checks(app_configs=[])
            assert "needs ATOMIC_REQUESTS on the database 'default' and on no other" in error.msg

    def test_callers_of_different_classes_with_one_id_have_different_scopes(self) -> None:
        classes = [type("Client", (), {"__module__": module, "id": 1}) for module in ("shop", "partner")]
        callers = [User(pk=1), Group(pk=1), *(cls() for cls in classes)]
        for caller in callers[1:]:
            caller.is_authenticated = True
        scopes = [authenticated_user(SimpleNamespace(user=caller)) for caller in callers]
        assert scopes == [(1,), ("auth.Group", 1), ("shop.Client", 1), ("partner.Client", 1)]

    @modify_settings(MIDDLEWARE={"remove": MIDDLEWARE})
    def test_missing_middleware_is_reported(self) -> None:
        assert failed_checks() == ["oncekey.E002"]
        with self.assertRaisesMessage(oncekey.ConfigurationError, "to MIDDLEWARE"), self.assertLogs("django.request"):
            self.post("/at-most-once")

    @modify_settings(MIDDLEWARE={"remove": MIDDLEWARE})
    def test_optional_key_is_not_ignored_if_the_middleware_is_missing(self) -> None:
        view = idempotent(mode="at_most_once", require_key=False)(issue_token)
        refusal = self.assertRaisesMessage(oncekey.ConfigurationError, "to MIDDLEWARE")
        with override_settings(ROOT_URLCONF=(path("", view),)):
            assert self.post("/", key=None).status_code == 200
            with self.assertLogs("django.request"), refusal:
                self.post("/")

    def test_order_that_would_skip_protection_or_access_checks_is_refused(self) -> None:
        for bases in [(APIView, IdempotentMixin), (IdempotentMixin, View)]:
            with self.assertRaisesMessage(oncekey.ConfigurationError, "Orders"):
                type("Orders", bases, {})
        for view in (login_required(issue_token), api_view(["POST"])(issue_token), View.dispatch):
            with self.assertRaisesMessage(oncekey.ConfigurationError, "innermost"):
                idempotent(mode="at_most_once", scope=authenticated_user)(view)


class OutsideTestCase(Requests, TransactionTestCase):
    @override_settings(SESSION_SAVE_EVERY_REQUEST=True)
    def test_duplicate_does_not_save_the_cart_that_the_first_request_empties(self) -> None:
        self.client.get("/api/cart")
        duplicate = Client()
        duplicate.cookies = deepcopy(self.client.cookies)
        first_responses = []

        def let_the_first_request_finish(request: Any) -> Any:
            scope = authenticated_user(request)  # This loads the session.
            if "X-Duplicate" in request.headers:
                first_responses.append(self.client.post("/", headers={"Idempotency-Key": "key"}))
            return scope

        def check_out(request: Any) -> Any:
            return JsonResponse({"ordered": request.session.pop("cart")})

        view = transaction.non_atomic_requests(
            idempotent(mode="at_most_once", scope=let_the_first_request_finish)(check_out)
        )
        with override_settings(ROOT_URLCONF=(path("", view),)):
            replay = duplicate.post("/", headers={"Idempotency-Key": "key", "X-Duplicate": "1"})
        assert (is_replay(replay), replay.content) == (True, first_responses[0].content)
        assert (list(replay.cookies), replay.wsgi_request.session["cart"]) == ([], 1)
        assert "cart" not in self.client.session

    def test_scope_reads_from_the_database_that_the_view_would_use(self) -> None:
        def db_for_read(model: Any, **_: object) -> str:
            assert connection.in_atomic_block, "a replica may not have the token yet"
            return "default"

        with override_settings(DATABASE_ROUTERS=[SimpleNamespace(db_for_read=db_for_read)]):
            responses = [self.post("/api/entries", token=self.token) for _ in range(2)]
        assert [(r.status_code, is_replay(r)) for r in responses] == [(201, False), (201, True)]

    def test_failure_that_authentication_counts_is_kept(self) -> None:
        def refuse(*_: object) -> None:
            insert("failed login")
            raise AuthenticationFailed

        with mock.patch.object(TokenAuthentication, "authenticate", refuse):
            assert self.post("/api/async", token=self.token).status_code == 401
            with override_settings(DATABASE_ROUTERS=[object()]):
                assert self.post("/api/async", token=self.token).status_code == 401
        assert entries() == ["failed login"] * 2

    def test_hidden_decorator_on_a_listed_path_is_refused_and_frees_the_key(self) -> None:
        """The middleware has claimed the key with the scope and the options of the settings, instead of the view's."""
        view = idempotent(mode="at_most_once", store_body=False)(issue_token)
        refusal = self.assertRaisesMessage(oncekey.ConfigurationError, "EXEMPT_PATHS")
        urls = (path("api/token", lambda request: view(request)),)
        with override_settings(ROOT_URLCONF=urls), self.assertLogs("django.request"), refusal:
            self.post("/api/token")
        with override_settings(ROOT_URLCONF=(path("api/token", view),)):
            assert self.post("/api/token").status_code == 200

    def test_at_most_once_view_is_refused_inside_an_atomic_decorator(self) -> None:
        urls = (path("", transaction.atomic(idempotent(mode="at_most_once")(issue_token))),)
        with (
            mock.patch.dict(connection.settings_dict, ATOMIC_REQUESTS=False),
            override_settings(ROOT_URLCONF=urls),
            self.assertLogs("django.request"),
            self.assertRaisesMessage(oncekey.ConfigurationError, "above @transaction.atomic"),
        ):
            self.post("/")

    def test_database_without_autocommit_is_refused(self) -> None:
        """Nothing would commit the claims and the records."""
        refusal = self.assertRaisesMessage(oncekey.ConfigurationError, "AUTOCOMMIT = True")
        with mock.patch.dict(connection.settings_dict, AUTOCOMMIT=False), refusal:
            self.post("/at-most-once")

    def test_success_without_a_key_is_an_error_if_the_view_has_closed_its_connection(self) -> None:
        """Django leaves such an atomic block without an error, although its writes are lost."""

        @transaction.non_atomic_requests
        @idempotent(mode="transactional", require_key=False)
        def view(request: Any) -> Any:
            insert("order")
            connection.close()
            return JsonResponse({})

        self.client.raise_request_exception = False
        with override_settings(ROOT_URLCONF=(path("", view),)), self.assertLogs("django.request"):
            assert self.post("/", key=None).status_code == 500
        assert entries() == []

    def test_success_that_redirects_with_its_own_url_is_not_taken_for_a_login_redirect(self) -> None:
        def order(request: Any) -> Any:
            insert("order")
            return HttpResponseRedirect(f"/thanks?next={request.path}")

        with override_settings(ROOT_URLCONF=(path("api/order", order),)):
            self.check_retry("/api/order", "a", 302, ["order"])

    def test_json_that_rest_framework_has_consumed_is_still_compared(self) -> None:
        """Without a key header, the middleware does not keep the body, and here the scope function parses it."""

        class StreamParser(BaseParser):
            """Consumes the body, which REST Framework's own parser would have Django cache."""

            media_type = "application/json"

            def parse(self, stream: Any, *_: object) -> Any:
                return json.load(stream)

        protect = idempotent(mode="at_most_once", key_from=["query:key"], scope=lambda request: len(request.data))
        view = api_view(["POST"])(parser_classes([StreamParser])(protect(issue_token)))
        with override_settings(ROOT_URLCONF=(path("", view),)):
            _, retry, other = (self.post("/?key=a", name, key=None, token=self.token) for name in "aab")
        assert (is_replay(retry), other.get("Oncekey-Problem")) == (True, "key-reused")

    def test_any_text_in_the_query_is_a_key(self) -> None:
        protect = idempotent(mode="transactional", key_from=["query:key"], scope=lambda request: "alice")
        with override_settings(ROOT_URLCONF=(path("", protect(issue_token)),)):
            responses = [self.client.post(f"/?key=Z%C3%BCrich+{number}") for number in (1, 1, 2)]
        assert [(each.status_code < 300, is_replay(each)) for each in responses] == [
            (True, False),
            (True, True),
            (True, False),
        ]

    def test_consumed_body_that_cannot_be_rebuilt_is_refused(self) -> None:
        """If it were compared as empty, a different request would get a replay."""
        protect = idempotent(mode="at_most_once", key_from=["query:key"], scope=lambda request: len(request.read()))
        with override_settings(ROOT_URLCONF=(path("", protect(issue_token)),)):
            for content_type in ("text/plain", "multipart/form-data; boundary=b"):
                assert self.client.put("/?key=a", b"order", content_type).get("Oncekey-Problem") == "body-too-large"

    def test_key_with_invalid_utf8_is_refused_even_if_the_form_was_parsed(self) -> None:
        """K10. Django's parser gives `Müller` and `Möller` in Latin-1 the same text."""
        protect = idempotent(mode="at_most_once", key_from=["form:id"], scope=lambda request: len(request.POST))
        view = protect(issue_token)

        def parse_first(request: Any) -> Any:
            assert "id" in request.POST
            return view(request)

        with override_settings(ROOT_URLCONF=(path("", parse_first),)):
            for encoding, problem in [("latin-1", "key-invalid"), ("utf-8", None)]:
                response = self.client.post("/", {"id": ["Müller".encode(encoding)]})
                assert response.get("Oncekey-Problem") == problem, response.content

    def test_chunked_upload_that_breaks_off_leaves_the_key_free(self) -> None:
        variables = {"wsgi.input": mock.Mock(read=mock.Mock(side_effect=OSError)), "wsgi.input_terminated": True}
        headers = {"Idempotency-Key": "key", "Transfer-Encoding": "chunked"}
        response = self.client.generic("POST", "/token/at-most-once", headers=headers, **variables)
        assert response.get("Oncekey-Problem") == "request-invalid"
        self.check_retry("/token/at-most-once", "a", 200, [])

    @override_settings(ONCEKEY={**ONCEKEY, "MODE": "atomic_requests", "SWEEP_INTERVAL": None})
    def test_503_of_an_atomic_request_is_recorded_if_its_writes_cannot_be_checked(self) -> None:
        """Only a view that is known to have written nothing may run again."""

        def break_transaction(_: object) -> None:
            with suppress(DatabaseError), connection.cursor() as cursor:
                cursor.execute("SELECT 1 / 0")

        def order(request: Any, fault: str) -> Any:
            insert(fault)
            response = SimpleTemplateResponse(mock.Mock(render=lambda *_: "busy"), status=503)
            if fault == "rendering":
                response.add_post_render_callback(break_transaction)
            return response

        with override_settings(ROOT_URLCONF=(path("api/<fault>", order),)), self.assertLogs():
            assert [is_replay(self.post("/api/rendering", key="other")) for _ in range(2)] == [False, True]
            with mock.patch("oncekey.django._driver.DjangoConnection.has_writes", side_effect=DatabaseError):
                self.check_retry("/api/check", "a", 503, ["rendering", "check"])

    @mock.patch("oncekey._messages.STREAM_GRACE_SECONDS", 0)
    def test_unsent_stream_that_does_not_finish_is_unknown(self) -> None:
        def fail() -> Any:
            raise LookupError
            yield

        async def swallow_cancellation() -> Any:
            with suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            yield b"half"

        streams = {"failed": fail, "cancelled": swallow_cancellation}
        view = idempotent(mode="at_most_once")(lambda request, name: StreamingHttpResponse(streams[name]()))
        with override_settings(ROOT_URLCONF=(path("<name>", view),)), self.assertLogs():
            for name in streams:
                self.post(f"/{name}", key=name).close()  # A WSGI server does this when its client has disconnected.
                assert self.post(f"/{name}", key=name).get("Oncekey-Problem") == "outcome-unknown", name

    @mock.patch("oncekey._messages.STREAM_GRACE_SECONDS", 0)
    async def test_stream_that_ignores_its_cancellation_under_asgi_is_stopped_and_unknown(self) -> None:
        async def pieces() -> Any:
            sending.cancel()  # Django's ASGI handler does this when the client disconnects.
            with suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            yield b"half"
            await sync_to_async(insert)("too late")

        view = idempotent(mode="at_most_once", scope=lambda _: "alice")(lambda _: StreamingHttpResponse(pieces()))
        post = partial(self.async_client.post, "/", headers={"Idempotency-Key": "key"})
        with override_settings(ROOT_URLCONF=(path("", view),)), self.assertLogs():
            sending = asyncio.ensure_future(anext((await post()).streaming_content))
            await asyncio.wait([sending])
            retry = await post()
        assert (retry.get("Oncekey-Problem"), await sync_to_async(entries)()) == ("outcome-unknown", [])

    async def test_view_does_not_run_if_its_client_leaves_before_the_claim(self) -> None:
        """The disconnect cancels the middleware, but not the view's thread. Nothing would record the outcome."""
        loop, is_noted, note_disconnect = asyncio.get_running_loop(), threading.Event(), RequestState.note_disconnect

        def scope(request: Any) -> str:
            loop.call_soon_threadsafe(posting.cancel)  # Django's ASGI handler does this when the client disconnects.
            assert is_noted.wait(60)
            return "alice"

        def note_and_signal(state: RequestState) -> bool:
            cancels_view = note_disconnect(state)
            is_noted.set()
            return cancels_view

        view = idempotent(mode="at_most_once", scope=scope)(lambda request: JsonResponse({"id": insert("order")}))
        with (
            override_settings(ROOT_URLCONF=(path("", view),)),
            mock.patch.object(RequestState, "note_disconnect", note_and_signal),
        ):
            posting = asyncio.create_task(self.async_client.post("/", headers={"Idempotency-Key": "key"}))
            await asyncio.wait([posting])
        assert (posting.cancelled(), await sync_to_async(entries)()) == (True, [])

    def test_migrate_keeps_the_records_outside_tests(self) -> None:
        self.post("/at-most-once")
        with override_settings(ALLOWED_HOSTS=["*"]):
            call_command("migrate", verbosity=0)
        assert is_replay(self.post("/at-most-once"))

    def test_receiver_of_new_connections_leaks_none(self) -> None:
        """The receiver does what that of django.contrib.postgres does."""
        opened = []

        def use_the_threads_connection(connection: Any, **_: object) -> None:
            opened.append((connection, connections["default"]))
            connections["default"].ensure_connection()

        connection_created.connect(use_the_threads_connection)
        with override_settings(ONCEKEY={**ONCEKEY, "SWEEP_INTERVAL": None}):  # This starts a new store.
            self.post("/at-most-once")
        connection_created.disconnect(use_the_threads_connection)
        assert opened
        assert all(used is created for created, used in opened)

    def test_once_runs_hooks_after_its_commit(self) -> None:
        calls = []

        def bill(_: object, fails: bool) -> int:
            insert("invoice")
            transaction.on_commit(lambda: calls.append(connection.connection.info.transaction_status))
            if fails:
                raise LookupError("no such order")
            return len(calls) + 10

        with self.assertRaisesMessage(LookupError, "no such order"):
            oncekey.once(connection, bill, True, scope="billing", key="a")
        results = [oncekey.once(connection, bill, False, scope="billing", key="a") for _ in range(2)]
        assert (entries(), calls, results) == (["invoice"], [TransactionStatus.IDLE], [10, 10])

    def test_unused_alias_may_lack_its_driver(self) -> None:
        legacy = {**connection.settings_dict, "ENGINE": "missing.backend", "ATOMIC_REQUESTS": False}
        with mock.patch.dict(connections.settings, legacy=legacy):
            assert oncekey.once(connection, lambda _: 7, scope="billing", key="alias") == 7
            self.check_retry("/transactional", "a", 201, ["a"])
        assert not connection.in_atomic_block

    def test_only_the_ttl_of_once_shortens_the_45_days_of_a_message(self) -> None:
        def days_kept(setting: dict[str, timedelta], **options: Any) -> int:
            key = uuid.uuid4().hex
            lifetime = "SELECT expires_at - completed_at FROM oncekey.idempotency_keys WHERE idempotency_key = %s"
            with override_settings(ONCEKEY={**ONCEKEY, **setting}), connection.cursor() as cursor:
                oncekey.once(connection, lambda _: None, scope="lifetimes", key=key, **options)
                cursor.execute(lifetime, [key])
                return round(cursor.fetchone()[0] / timedelta(days=1))

        short, long = {"TTL": timedelta(days=3)}, {"TTL": timedelta(days=90)}
        with self.assertNoLogs("oncekey"):
            assert [days_kept({}), days_kept(long)] == [45, 90]
            assert [days_kept(setting, ttl=timedelta(days=1)) for setting in (short, long)] == [1, 1]
        with self.assertLogs("oncekey") as log:
            assert [days_kept(short), days_kept(short)] == [45, 45]
        assert ["ignores the shorter" in line for line in log.output] == [True]


class OnSqlite(SignedIn, TestCase):
    """R5."""

    def test_disabled_views_run_every_time_and_keep_their_transactions(self) -> None:
        with self.assertLogs("oncekey"):
            for url in ("/at-most-once", "/transactional", "/api/entries"):
                assert [self.post(url, key=key).status_code for key in (None, "key", "key")] == [201] * 3
        assert self.post("/ninja/transactional", "declined").status_code == 402
        assert entries() == ["a"] * 9
        assert fulfill("key") != fulfill("key")
        assert self.client.post("/api/function", headers={"Idempotency-Key": uuid.uuid4()}).status_code == 200

    def test_checks_name_the_setting_and_warn_about_deploying_it(self) -> None:
        assert (failed_checks(), failed_checks(include_deployment_checks=True)) == ([], ["oncekey.W003"])
        with override_settings(ONCEKEY=ONCEKEY):
            (error,) = run_checks()
        assert '{"ENABLED": False}' in error.msg


if __name__ == "__main__":
    cases = [InTestCase, OutsideTestCase] if parameters else [OnSqlite]
    sys.exit(DiscoverRunner(interactive=False).run_tests([f"{__name__}.{case.__name__}" for case in cases]))
