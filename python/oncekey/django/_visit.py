"""The state of one request, which the middleware shares with the view's decorator or mixin."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from django.db import connections
from django.http import HttpRequest, HttpResponse, HttpResponseBase

from oncekey._coroutines import run_sync
from oncekey._drivers.django import DjangoConnection, returning_to_pool
from oncekey._errors import ConfigurationError
from oncekey._exchange import Exchange
from oncekey._messages import Response
from oncekey._operation import Slot
from oncekey._options import Settings
from oncekey._ordinary import OrdinaryExchange
from oncekey._transactional import TransactionalExchange
from oncekey.django import _messages
from oncekey.django._settings import configuration
from oncekey.django._store import get_store

VISIT = "oncekey_visit"  # The attribute of a request.


class Skipped(BaseException):
    """Carries a replay or a problem from the view to the middleware.

    It is not an `Exception`, so the code in between neither handles it nor changes a response that was recorded
    after its changes.
    """

    def __init__(self, response: HttpResponse) -> None:
        self.response = response


class Visit:
    """Its methods use the database, so they run in the request's thread."""

    def __init__(self, request: HttpRequest, slot: Slot) -> None:
        self.is_cancelled = False
        self.must_finish = False  # Whether the view has a claim or a transaction, so that it must not be cancelled.
        self.omission: str | None = None  # Why `ONCEKEY["PATHS"]` leaves a request with a key unprotected.
        self._request = request
        self._slot = slot
        self._exchange: Exchange | None = None
        self._scope: object = None
        self._is_from_settings = False
        self._is_in_handler = False
        self._connection = DjangoConnection(connections[configuration().alias])
        # Only before the view can the atomic blocks of other middleware be told from those of the view.
        self._is_enclosed = self._connection.in_transaction()
        self._is_in_test_case = self._connection.native.in_atomic_block and not self._is_enclosed

    def start(self, settings: Settings, scope: object, view_request: Any = None) -> HttpResponse | None:
        """Claims the request's key. Returns None if the view may run, and otherwise the response to send instead.

        `view_request` is the request as the view gets it. It is None if `ONCEKEY["PATHS"]` protects the view.
        """
        self.omission = None
        route = _messages.route_of(self._request)
        if self._exchange is not None:
            self._check_second_protection(self._exchange, settings, scope)
            return None
        settings.check_mode(route)
        request = _messages.to_request(self._request, settings, view_request)
        store = get_store(is_in_test_case=self._is_in_test_case)
        exchange_class = TransactionalExchange if settings.transactional else OrdinaryExchange
        exchange = exchange_class(store, settings, route, request)
        if isinstance(exchange, TransactionalExchange):
            exchange.connection = self._connection
            exchange.is_nested = self._is_enclosed
        elif request.may_have_key(settings):
            self._refuse_open_transaction(route)
        self.must_finish = settings.transactional or request.may_have_key(settings)
        if self.is_cancelled and self.must_finish:
            return HttpResponse(status=503)  # The client has gone, and so has the middleware that would record.
        while not self._claim(exchange, scope):
            reply = run_sync(exchange.answer())
            if reply is not None:
                return _messages.from_response(reply)
        self._exchange = exchange
        self._scope = scope
        self._is_from_settings = view_request is None
        self._slot.operation = exchange.operation
        return None

    def _claim(self, exchange: Exchange, scope: object) -> bool:
        with returning_to_pool(self._connection.native):
            return run_sync(exchange.start(scope))

    def _refuse_open_transaction(self, route: str) -> None:
        has_atomic_requests = self._connection.native.settings_dict["ATOMIC_REQUESTS"]
        if self._is_enclosed or (self._connection.in_transaction() and not has_atomic_requests):
            raise ConfigurationError(
                f"{route} is called inside a transaction, but an ordinary route commits its claim before the view "
                "and its record after it. Use ATOMIC_REQUESTS instead of middleware that opens a transaction, put "
                "@idempotent above @transaction.atomic, or make the route transactional."
            )

    def _check_second_protection(self, exchange: Exchange, settings: Settings, scope: object) -> None:
        """One protected view may call another, which is then part of the first one's operation."""
        if self._is_from_settings:
            assert isinstance(exchange, OrdinaryExchange)
            run_sync(exchange.abandon())
            raise ConfigurationError(
                f'{exchange.route} has its own @idempotent, so add its path to ONCEKEY["EXEMPT_PATHS"]'
            )
        if scope != self._scope or (settings.transactional and not exchange.settings.transactional):
            raise ConfigurationError(f"{exchange.route} is protected twice, in different ways; keep one of them")

    @contextmanager
    def watch_for_exception(self) -> Iterator[None]:
        """Surrounds the handler, because REST Framework and django-ninja turn its exceptions into responses."""
        exchange = self._exchange
        if not isinstance(exchange, TransactionalExchange) or self._is_in_handler:
            yield  # The handler decides what an exception means in a view that it calls.
            return
        self._is_in_handler = True
        exchange.has_raised = False  # A decorator may be calling the handler again.
        try:
            yield
        except Exception as error:
            exchange.note_exception(error)
            raise
        finally:
            self._is_in_handler = False

    def roll_back(self) -> None:
        """Ends the transaction before other middleware and the error views use the connection."""
        if isinstance(self._exchange, TransactionalExchange):
            self._exchange.has_raised = True
            run_sync(self._exchange.roll_back())

    def finish(self, response: HttpResponseBase) -> HttpResponseBase:
        exchange = self._exchange
        if exchange is None:
            return response
        if isinstance(exchange, TransactionalExchange) and getattr(response, "exception", False) is True:
            exchange.has_raised = True  # REST Framework has handled one from outside the protected function.
        if isinstance(exchange, OrdinaryExchange) and exchange.is_running and self._is_in_test_case:
            run_sync(exchange.restore_claim())
        if self._needs_session(exchange) and response.status_code < 400:
            # A cookie that is not recorded is left to the session's middleware, which may choose another lifetime.
            _messages.save_session(self._request, response if exchange.settings.store_set_cookie else HttpResponse())
        own = _messages.to_response(response, exchange.settings)
        own_headers = own.headers
        reply = run_sync(exchange.finish(own))
        if reply is not own:
            return _messages.from_response(reply)
        _messages.update_headers(response, own_headers, reply.headers)
        return response

    def _needs_session(self, exchange: Exchange) -> bool:
        """Whether the record depends on the session: for its cookie, or because a failed save undoes the success."""
        if exchange.operation is None or not exchange.settings.enabled:
            return False
        is_modified = getattr(getattr(self._request, "session", None), "modified", False)
        return exchange.settings.store_set_cookie or (is_modified and not exchange.settings.transactional)

    def abort(self, error: BaseException) -> None:
        exchange = self._exchange
        if exchange is None:
            return
        if isinstance(exchange, OrdinaryExchange) and isinstance(error, Exception):
            run_sync(exchange.finish(Response(500, [(b"content-type", b"text/plain")], b"Internal Server Error")))
        run_sync(exchange.abort())
