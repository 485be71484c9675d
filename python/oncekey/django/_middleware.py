"""The middleware, which records responses and protects the paths that the settings list."""

import asyncio
import sys
from collections.abc import Callable
from contextvars import Context, copy_context
from typing import Any

from asgiref.sync import iscoroutinefunction, markcoroutinefunction, sync_to_async
from django.core.signals import request_started
from django.db import connections
from django.db.transaction import TransactionManagementError
from django.http import HttpRequest, HttpResponse, HttpResponseBase

from oncekey import _metrics
from oncekey._drivers.django import check_database, returning_to_pool
from oncekey._errors import logger
from oncekey._operation import Slot, encode_scope
from oncekey._options import SAFE_METHODS
from oncekey.django import _messages
from oncekey.django._settings import configuration
from oncekey.django._store import on_request_started
from oncekey.django._views import find_protection
from oncekey.django._visit import VISIT, Skipped, Visit

_NO_CALLER = 'ONCEKEY["SCOPE"] found no caller with an ID; make that function authenticate as the view does'


class IdempotencyMiddleware:
    """Records the rendered response of each protected view. It belongs last in `MIDDLEWARE`."""

    sync_capable = True
    async_capable = True

    def __init__(self, get_response: Callable[[HttpRequest], Any]) -> None:
        config = configuration()
        if config.settings.enabled:
            check_database(connections[config.alias])
            request_started.connect(on_request_started)
            request_started.connect(_watch_input)
        else:
            logger.warning("oncekey is disabled, so a retried request executes again")
        self.get_response = get_response
        self._is_async = iscoroutinefunction(get_response)
        self._reported_routes: set[str] = set()
        if self._is_async:
            markcoroutinefunction(self)

    def __call__(self, request: HttpRequest) -> Any:
        if self._is_async:
            return self._acall(request)
        with Slot() as slot:
            if request.method in SAFE_METHODS:
                return self.get_response(request)
            visit = self._begin(request, slot)
            try:
                return self._finish(request, visit, self.get_response(request))
            except Skipped as skipped:
                return skipped.response
            except BaseException as error:
                visit.abort(error)
                raise
            finally:
                _forget_visit(request)

    async def _acall(self, request: HttpRequest) -> HttpResponseBase:
        with Slot() as slot:
            if request.method in SAFE_METHODS:
                response: HttpResponseBase = await self.get_response(request)
                return response
            visit = await sync_to_async(self._begin)(request, slot)
            context = _task_context()
            task = asyncio.create_task(self._aget_response(request, visit), context=context)
            try:
                return await asyncio.shield(task)
            except asyncio.CancelledError:
                # Django cancels a request whose client has disconnected, but an operation must finish.
                visit.is_cancelled = True
                if not visit.must_finish:
                    task.cancel()
                await asyncio.wait([task])
                raise
            finally:
                _adopt_variables(context)

    async def _aget_response(self, request: HttpRequest, visit: Visit) -> HttpResponseBase:
        try:
            response = await self.get_response(request)
            return await sync_to_async(self._finish)(request, visit, response)
        except Skipped as skipped:
            return skipped.response
        except BaseException as error:
            await sync_to_async(visit.abort)(error)
            raise
        finally:
            _forget_visit(request)

    def _begin(self, request: HttpRequest, slot: Slot) -> Visit:
        settings = configuration().settings
        if settings.enabled and _messages.has_key_header(request, settings):
            _messages.keep_body(request, settings.max_request_size)
        visit = Visit(request, slot)
        setattr(request, VISIT, visit)
        return visit

    def process_view(self, request: HttpRequest, view: Callable[..., Any], *_: object) -> HttpResponse | None:
        """Protects a path of `ONCEKEY["PATHS"]`, unless its view has a decorator or a mixin that will."""
        config = configuration()
        visit: Visit | None = getattr(request, VISIT, None)
        method = request.method or ""
        if visit is None or not config.paths or config.is_exempt(request.path_info) or find_protection(view, method):
            return None
        if not config.is_listed(request.path_info):
            if _messages.has_key_header(request, config.settings):
                visit.omission = 'ONCEKEY["PATHS"] does not list it; add it there'
            return None
        message = _messages.to_request(request, config.settings)
        has_key = message.may_have_key(config.settings)
        # The scope does not matter for a request that needs no key, or that is too large. It may be in the body.
        if message.body is None or (not has_key and not config.settings.requires_key(method)):
            return visit.start(config.settings, None)
        assert config.scope is not None
        try:
            with returning_to_pool(connections[config.alias]):
                scope = config.scope(request)
        except (AttributeError, TransactionManagementError) as error:
            error.add_note('ONCEKEY["SCOPE"] runs before the view. If it cannot, mark the view or write your own.')
            raise
        if encode_scope(scope) is None:
            # The view knows how to refuse a caller who is not signed in, and some views need no caller.
            if has_key:
                visit.omission = _NO_CALLER
            return None
        return visit.start(config.settings, scope)

    def process_exception(self, request: HttpRequest, exception: Exception) -> None:
        visit: Visit | None = getattr(request, VISIT, None)
        if visit is not None:
            visit.roll_back()

    def _finish(self, request: HttpRequest, visit: Visit, response: HttpResponseBase) -> HttpResponseBase:
        if visit.omission is not None and response.status_code < 300:
            self._report_unprotected(_messages.route_of(request), visit.omission)
        return visit.finish(response)

    def _report_unprotected(self, route: str, omission: str) -> None:
        if omission is _NO_CALLER:
            _metrics.requests.labels(route, "no_scope").inc()
        if route not in self._reported_routes and configuration().settings.enabled:
            self._reported_routes.add(route)
            logger.warning(
                '%s ran unprotected, because %s, or add the path to ONCEKEY["EXEMPT_PATHS"]', route, omission
            )


def _watch_input(environ: dict[str, Any] | None = None, **_: object) -> None:
    if environ is not None:
        _messages.watch_input(environ)


def _forget_visit(request: HttpRequest) -> None:
    """They refer to each other, so only the garbage collector could free the request's body and its response."""
    setattr(request, VISIT, None)


def _task_context() -> Context:
    """The view must share its context variables, such as the active language, with the middleware around it."""
    task = asyncio.current_task()
    if sys.version_info >= (3, 12) and task is not None:
        return task.get_context()
    return copy_context()


def _adopt_variables(context: Context) -> None:
    """Python 3.11 can only give the view a copy of the context."""
    if sys.version_info < (3, 12):
        for variable, value in context.items():
            variable.set(value)
