"""The dependency that claims a request's key, once the caller is known."""

import inspect
from collections.abc import AsyncIterator, Callable
from typing import Any

from fastapi import Depends
from fastapi.exceptions import RequestValidationError
from starlette.requests import HTTPConnection

from oncekey._errors import ConfigurationError
from oncekey._operation import ensure_operation
from oncekey._options import SAFE_METHODS, Settings
from oncekey.fastapi._call import CALL, HandlerDecision, RouteCall
from oncekey.fastapi._connections import Database
from oncekey.fastapi._routes import Protection
from oncekey.fastapi._transaction import RouteTransaction


class Dependency(Protection):
    """Protects the routes that depend on it."""

    def __init__(
        self,
        database: Database,
        settings: Settings,
        scope: Callable[..., Any],
        get_db: Callable[..., Any] | None = None,
        root: Protection | None = None,
    ) -> None:
        super().__init__(database, settings, scope, get_db, root)
        # FastAPI finds the dependencies of a dependency in its signature.
        parameters = [
            inspect.Parameter("request", inspect.Parameter.KEYWORD_ONLY, annotation=HTTPConnection),
            inspect.Parameter("scope", inspect.Parameter.KEYWORD_ONLY, default=Depends(scope)),
        ]
        if get_db is not None:
            parameters.append(inspect.Parameter("db", inspect.Parameter.KEYWORD_ONLY, default=Depends(get_db)))
        self.__signature__ = inspect.Signature(parameters)

    async def __call__(self, *, request: HTTPConnection, scope: object, db: object = None) -> AsyncIterator[None]:
        """Claims the key. Unless the handler may run, it raises `Skipped`, and the middleware responds."""
        if request.scope.get("method", "GET") in SAFE_METHODS:
            ensure_operation()
            yield
            return
        call: RouteCall | None = request.scope.get(CALL)
        if call is None or call.routes.app is not request.scope["app"]:
            raise ConfigurationError("call `idempotency.init_app(app)` for the application that has this route")
        route = call.routes.find(request.scope)
        if route is None or self not in route.protections:
            raise ConfigurationError(f"cannot find oncekey among the declared dependencies of {request.url.path}")
        if route.protection is not self or call.handler_decision is HandlerDecision.RUNS:
            if route.protection is self and isinstance(call.state.execution, RouteTransaction):
                call.state.execution.check_repeated_call(db)
            yield
            return
        errors = route.errors_before(request)
        if errors:
            # An earlier dependency, which may be an access check, has not run.
            raise RequestValidationError(errors)
        await call.start(route, scope, db)
        execution = call.state.execution
        assert execution is not None
        # The application's dependency exits next, and must not commit what is left of oncekey's transaction.
        try:
            yield
        except BaseException as error:
            call.state.note_error(error)
            await execution.roll_back(error)
            raise
        await execution.roll_back()
