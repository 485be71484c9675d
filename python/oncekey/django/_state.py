"""Follows one request, and tells its `Execution` how the view ended.

The middleware shares it with the view's decorator or mixin.
"""

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any

from django.db import connections
from django.http import FileResponse, HttpRequest, HttpResponse, HttpResponseBase, StreamingHttpResponse

from oncekey._coroutines import run_sync
from oncekey._drivers.django import DjangoConnection, returning_to_pool
from oncekey._errors import ConfigurationError
from oncekey._messages import Response, server_error
from oncekey._modes.at_most_once import AtMostOnceExecution
from oncekey._modes.base import Execution
from oncekey._modes.resumable import ResumableExecution
from oncekey._modes.settle import Ending
from oncekey._modes.transactional import TransactionalExecution
from oncekey._operation import OperationContext
from oncekey._options import Mode, Settings
from oncekey.django import _messages, _sessions
from oncekey.django._atomic_requests import AtomicRequestExecution
from oncekey.django._connections import get_store
from oncekey.django._settings import configuration
from oncekey.django._streams import Stream

STATE = "oncekey_state"  # The attribute of a request that holds its state.

NON_ATOMIC_ADVICE = (
    "Exempt it from ATOMIC_REQUESTS: put @transaction.non_atomic_requests above a function's other decorators, or "
    '@method_decorator(transaction.non_atomic_requests, name="dispatch") on a class. A single method, action or '
    "django-ninja operation cannot be exempted, so give it a view of its own."
)

_EXECUTIONS: dict[Mode, type[Execution]] = {
    Mode.AT_MOST_ONCE: AtMostOnceExecution,
    Mode.RESUMABLE: ResumableExecution,
    Mode.TRANSACTIONAL: TransactionalExecution,
    Mode.ATOMIC_REQUESTS: AtomicRequestExecution,
}


class Skipped(BaseException):
    """Carries a replay or a problem from the view to the middleware.

    It is not an `Exception`, so the code in between neither handles it nor changes a response that was recorded
    after its changes.
    """

    def __init__(self, response: HttpResponse) -> None:
        self.response = response


class RequestState(OperationContext):
    """One request. Apart from `note_disconnect`, its methods use the database, so they run in the request's thread."""

    unprotected_reason: str | None = None
    """Why `ONCEKEY["PATHS"]` leaves a request with a key unprotected."""

    is_bypassed = True
    """Whether neither `process_view` nor a decorated view has seen the request."""

    _execution: Execution | None = None
    _ending = Ending.RETURNED
    _scope: object = None
    _stream: Stream | None = None
    _is_from_settings = False
    _is_in_handler = False
    _is_rolled_back = False
    _owns_transaction = False  # Whether the transaction is oncekey's, and no call of the handler has returned in it.
    _shares_transaction = False  # Whether it has begun around the view, as under `ATOMIC_REQUESTS`.
    _has_savepoint = False  # Whether the transaction can still commit after the handler has raised.
    _is_disconnected = False
    _must_finish = False  # Whether the view has a claim or a transaction, so that it must not be cancelled.

    def __init__(self, request: HttpRequest) -> None:
        self._request = request

    def begin(self) -> None:
        """Called before the view, when the atomic blocks of other middleware can still be told from its own."""
        config = configuration()
        if config.settings.enabled and _messages.has_key_header(self._request, config.settings):
            _messages.keep_body(self._request, config.settings.max_request_size)
        self._connection = DjangoConnection(connections[config.alias])
        self._connection.has_outer_transaction = self._connection.in_transaction()
        self._is_in_test_case = self._connection.native.in_atomic_block and not self._connection.has_outer_transaction

    def note_disconnect(self) -> bool:
        """Ends the wait of a duplicate. Returns whether the view may be cancelled."""
        self._is_disconnected = True
        return not self._must_finish

    def start(self, settings: Settings, scope: object, view_request: Any = None) -> HttpResponse | None:
        """Claims the request's key. Returns None if the view may run, and otherwise the response to send instead.

        `view_request` is the request as the view gets it. It is None if `ONCEKEY["PATHS"]` protects the view.
        """
        self.unprotected_reason, self.is_bypassed = None, False
        scope = _sessions.hide_session_key(self._request, scope)
        if self._execution is not None and self._is_rolled_back and settings.mode is Mode.TRANSACTIONAL:
            # The view is called again after its exception, which has freed the key.
            run_sync(self._execution.abandon())
            self._execution, self._is_rolled_back = None, False
        if self._execution is not None:
            self._check_second_protection(self._execution, settings, scope)
            return None
        route = _messages.route_of(self._request)
        settings.check_mode(route)
        request = _messages.to_request(self._request, settings, view_request)
        self._must_finish = settings.has_transaction or request.may_have_key(settings)
        if self._must_finish and not settings.has_transaction:
            self._refuse_open_transaction(route, settings.mode)
        if self._must_finish and self._is_disconnected:
            return HttpResponse(status=503)  # The middleware that would record has gone too.
        store = get_store(is_in_test_case=self._is_in_test_case)
        execution = _EXECUTIONS[settings.mode](store, settings, route, request)
        if settings.mode is Mode.TRANSACTIONAL:
            self._shares_transaction = self._connection.in_transaction()
            self._owns_transaction = not self._shares_transaction
        while not self._claim(execution, scope):
            reply = run_sync(execution.decide(lambda: self._is_disconnected))
            if reply is not None:
                return self._answer_instead(reply)
        self._execution = execution
        self._scope = scope
        self._is_from_settings = view_request is None
        self.operation = execution.operation()
        return None

    def _answer_instead(self, reply: Response) -> HttpResponse:
        _sessions.discard_session(self._request)
        return _messages.from_response(reply)

    def _claim(self, execution: Execution, scope: object) -> bool:
        with returning_to_pool(self._connection.native):
            return run_sync(execution.start(scope, self._connection))

    def _refuse_open_transaction(self, route: str, mode: Mode) -> None:
        if not self._connection.in_transaction():
            return
        if mode is Mode.RESUMABLE:
            raise ConfigurationError(
                f"{route} is resumable, so each step must commit by itself, but it is called inside a transaction. "
                + NON_ATOMIC_ADVICE
            )
        if self._connection.has_outer_transaction or not self._connection.native.settings_dict["ATOMIC_REQUESTS"]:
            raise ConfigurationError(
                f"{route} is called inside a transaction, but an at-most-once route commits its claim before the view "
                "and its record after it. Use ATOMIC_REQUESTS instead of middleware that opens a transaction, put "
                "@idempotent above @transaction.atomic, or make the route transactional."
            )

    def _check_second_protection(self, execution: Execution, settings: Settings, scope: object) -> None:
        """One protected view may call another, which is then part of the first one's operation.

        Ignoring the second view's scope could replay its response to callers whom that scope keeps apart.
        """
        if self._is_from_settings:
            if not execution.settings.has_transaction:
                run_sync(execution.abandon())
            raise ConfigurationError(
                f'{execution.route} has its own @idempotent, so add its path to ONCEKEY["EXEMPT_PATHS"]'
            )
        outer, inner = execution.settings.mode, settings.mode
        needs_same_mode = inner is Mode.TRANSACTIONAL or outer is Mode.RESUMABLE
        if scope != self._scope or (needs_same_mode and inner is not outer):
            raise ConfigurationError(
                f"{execution.route} calls a view that is protected with another scope or mode, but a request is one "
                "operation. Give both views the same scope and mode, or move the shared code into a plain function."
            )

    @contextmanager
    def watch_for_exception(self) -> Iterator[None]:
        """Surrounds the handler, because REST Framework and django-ninja turn its exceptions into responses."""
        if self._is_in_handler:
            yield  # The handler decides what an exception means in a view that it calls.
            return
        self._is_in_handler = True
        if self._ending is Ending.RAISED and self.attempt is not None:
            self.attempt.restart()
        self._ending = Ending.RETURNED  # A decorator may be calling the handler again.
        try:
            yield
        except Exception as error:
            self._ending = Ending.RAISED
            self._connection.explain(error)
            raise
        else:
            self._owns_transaction = False
        finally:
            self._is_in_handler = False

    def savepoint(self) -> AbstractContextManager[None]:
        """Surrounds the handler. In a shared transaction, code that catches its exception may go on and write."""
        if not self._shares_transaction or self._is_in_handler:
            return nullcontext()
        self._has_savepoint = True
        return self._connection.savepoint()

    def roll_back_failed_call(self) -> None:
        """Rolls back as soon as the handler has raised, like `atomic`, because a decorator may call it again."""
        if self._execution is not None and self._owns_transaction and not self._is_in_handler:
            run_sync(self._execution.roll_back())
            self._is_rolled_back = True

    def note_exception(self, error: Exception) -> None:
        """Ends the transaction before other middleware and the error views use the connection."""
        self._ending = Ending.RAISED
        self._has_savepoint = False
        if self._execution is not None:
            run_sync(self._execution.roll_back(error))
            self._is_rolled_back = self._execution.settings.mode is Mode.TRANSACTIONAL

    def prepare_rendering(self) -> None:
        if self._execution is not None:
            run_sync(self._execution.prepare_rendering())

    def finish(self, response: HttpResponseBase) -> HttpResponseBase:
        """Records the rendered response. Returns it with oncekey's headers, or another one to send instead."""
        execution = self._execution
        if execution is None:
            return response
        if getattr(response, "exception", False) is True:
            self._ending = Ending.RAISED  # REST Framework has handled one from outside the protected function.
        if self._has_savepoint and response.status_code < 400:
            self._ending = Ending.RETURNED  # A failed call is undone, so any writes belong to this success.
        if self._is_from_settings and _messages.is_login_redirect(self._request, response):
            self._ending = Ending.NOT_STARTED
        if response.status_code < 400 and self._needs_session(execution):
            # A cookie that is not recorded is left to the session's middleware, which may choose another lifetime.
            _sessions.save_session(self._request, response if execution.settings.store_set_cookie else HttpResponse())
        response_to_store = _messages.to_response(response, execution.settings)
        is_stream = response.streaming and not isinstance(response, FileResponse)
        # A stream that declares its outcome, such as an endless feed, has done its work.
        is_working = is_stream and execution.declared_outcome(response_to_store) is None
        if not (is_working and execution.records_body(response_to_store, self._ending)):
            replacement = run_sync(execution.finish(response_to_store, self._ending))
            if replacement is not None:
                return self._answer_instead(replacement)
        if is_stream and isinstance(response, StreamingHttpResponse):
            self._stream = Stream(response, execution, response_to_store)
        _messages.update_headers(
            response, response_to_store.headers, execution.client_headers(response_to_store.headers)
        )
        return response

    def _needs_session(self, execution: Execution) -> bool:
        """Whether the record depends on the session: for its cookie, or because a failed save undoes the success."""
        if execution.settings.store_set_cookie:
            return execution.has_claim
        if execution.settings.has_transaction:
            return False  # Locking the session's row in the transaction can deadlock two requests of one user.
        return execution.has_claim and getattr(getattr(self._request, "session", None), "modified", False)

    def drain(self) -> None:
        """Runs a streamed response that Django will not send, because the client has disconnected."""
        if self._stream is not None:
            self._stream.drain()

    def abort(self, error: BaseException) -> None:
        """Called if there is no response, as when a worker is told to exit."""
        if self._execution is None:
            return
        if isinstance(error, Exception):
            run_sync(self._execution.finish(server_error(), Ending.RAISED))
        else:
            run_sync(self._execution.finish(None, Ending.INTERRUPTED))
