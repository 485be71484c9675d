"""Everything that oncekey needs from FastAPI and Starlette that they expose but do not document.

- A route's `dependant`, the tree of its dependencies, and the function that validates their parameters.
- An application's `user_middleware` and `middleware_stack`.

Routes are only read. `check_assumptions` runs at startup, so that a version that differs is refused.
"""

import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from itertools import takewhile
from typing import Annotated, Any, SupportsIndex

import fastapi
import fastapi.routing
from fastapi import Depends, FastAPI, Header
from fastapi.dependencies.models import Dependant
from fastapi.dependencies.utils import request_params_to_args
from fastapi.routing import APIRoute
from fastapi.security.base import SecurityBase
from starlette.middleware import Middleware
from starlette.middleware.base import BaseHTTPMiddleware
from starlette.middleware.errors import ServerErrorMiddleware
from starlette.requests import HTTPConnection
from starlette.routing import Match
from starlette.types import Scope

from oncekey._errors import ConfigurationError

Function = Callable[..., Any]


def require_fastapi(version: tuple[int, int], feature: str) -> None:
    if tuple(map(int, fastapi.__version__.split(".")[:2])) < version:
        raise ConfigurationError(
            f"{feature} needs FastAPI {version[0]}.{version[1]} or later, not {fastapi.__version__}"
        )


class Route:
    """A route as FastAPI runs it, with the prefixes and dependencies of its routers."""

    def __init__(self, route: Any) -> None:
        self._route = route
        self._root: Dependant = route.dependant
        self._solved = list(_in_solving_order(self._root))
        self.original: APIRoute = getattr(route, "original_route", route)
        self.path: str = route.path_format
        self.methods: set[str] = set(route.methods)
        self.endpoint: Function = route.endpoint
        self.dependencies = [dependant.call for dependant in self._solved]

    def matches(self, scope: Scope) -> bool:
        return bool(self._route.matches(scope)[0] == Match.FULL)

    def errors_before(self, dependency: Function, request: HTTPConnection, overrides: Mapping[Any, Any]) -> list[Any]:
        """Returns the validation errors of the dependencies that precede `dependency`.

        FastAPI skips a dependency whose parameters are invalid, such as an access check without its header, and
        goes on to the next. Nothing tells that one about it.
        """
        errors = []
        for dependant in self._solved_before(dependency, overrides):
            for fields, values in (
                (dependant.path_params, request.path_params),
                (dependant.query_params, request.query_params),
                (dependant.header_params, request.headers),
                (dependant.cookie_params, request.cookies),
            ):
                if fields:
                    errors += request_params_to_args(fields, values)[1]
        return errors

    def reads_body_before(self, dependency: Function) -> bool:
        """Returns whether a dependency that precedes `dependency` has parameters that `errors_before` cannot check."""
        return any(dependant.body_params for dependant in self._solved_before(dependency, {}))

    def opens_session_before(self, dependency: Function) -> bool:
        """Returns whether FastAPI enters a synchronous `yield` dependency before `dependency`."""
        earlier = takewhile(lambda call: call is not dependency, self.dependencies)
        return any(inspect.isgeneratorfunction(call) for call in earlier)

    def _solved_before(self, dependency: Function, overrides: Mapping[Any, Any]) -> Iterator[Dependant]:
        order = _in_solving_order(self._root, skipped=overrides, unopened=dependency)
        return takewhile(lambda other: other.call is not dependency, order)

    def shares_result(self, get_db: Function, dependency: Function) -> bool:
        """Returns whether the handler gets the result of `get_db` that `dependency` gets, until the response."""
        owner = next(dependant for dependant in self._solved if dependant.call is dependency)
        own = next(dependant for dependant in owner.dependencies if dependant.call is get_db)
        lifetimes = [use for use in self._solved if use.call is get_db] + list(_in_solving_order(own))
        if any(getattr(dependant, "scope", None) == "function" for dependant in lifetimes):
            return False
        return all(use.use_cache and _cached_scopes(use) == _cached_scopes(own) for use in self.uses_of(get_db))

    def uses_of(self, get_db: Function) -> list[Dependant]:
        """Returns the handler's arguments that are `get_db`, or else the places where its arguments depend on it."""
        arguments = [argument for argument in self._root.dependencies if argument.name is not None]
        reached = [use for argument in arguments for use in _in_solving_order(argument)]
        return [use for use in arguments if use.call is get_db] or [use for use in reached if use.call is get_db]


def _cached_scopes(dependant: Any) -> set[str]:
    """FastAPI calls a dependency once for each set of OAuth scopes. Since 0.123, only if it can see them."""
    if not hasattr(dependant, "own_oauth_scopes"):
        return set(dependant.security_scopes or ())
    tree: list[Any] = [dependant, *_in_solving_order(dependant)]
    if any(
        part.own_oauth_scopes or part.security_scopes_param_name or isinstance(part.call, SecurityBase) for part in tree
    ):
        return {*(dependant.parent_oauth_scopes or ()), *(dependant.own_oauth_scopes or ())}
    return set()


def _in_solving_order(
    parent: Dependant, skipped: Mapping[Any, Any] | None = None, unopened: Function | None = None
) -> Iterator[Dependant]:
    for dependant in parent.dependencies:
        if dependant.call is unopened:
            yield dependant
        elif not skipped or dependant.call not in skipped:
            yield from _in_solving_order(dependant, skipped, unopened)
            yield dependant


def is_generator(dependency: Any) -> bool:
    """Returns whether a dependency or a handler has `yield`."""
    candidates = (dependency, inspect.unwrap(dependency), type(dependency).__call__)
    return any(inspect.isgeneratorfunction(call) or inspect.isasyncgenfunction(call) for call in candidates)


def find_routes(routes: Sequence[Any]) -> Iterator[Route | FastAPI]:
    """Yields the routes of an application, and the applications that are mounted in it."""
    # Since version 0.137, FastAPI keeps included routers instead of copying their routes.
    for route in getattr(fastapi.routing, "iter_route_contexts", iter)(routes):
        if isinstance(getattr(route, "original_route", route), APIRoute):
            yield Route(route)
        elif isinstance(getattr(route, "app", None), FastAPI):
            yield route.app
        else:
            yield from find_routes(getattr(route, "routes", None) or ())


class _MiddlewareList(list[Middleware]):
    """Keeps its first entry first. `add_middleware` would put every later one before it."""

    def insert(self, index: SupportsIndex, middleware: Middleware) -> None:
        super().insert(int(index) or 1, middleware)


def surround_middleware(app: FastAPI, outermost: Middleware, innermost: Middleware) -> None:
    """Adds middleware on both sides of the application's own, including any that it adds later."""
    if app.middleware_stack is not None:
        raise ConfigurationError("call `init_app` before the application starts")
    app.user_middleware = _MiddlewareList([outermost, *app.user_middleware, innermost])


def is_outermost(app: FastAPI, cls: object) -> bool:
    return app.user_middleware[0].cls is cls


def has_middleware_after_response(app: FastAPI) -> bool:
    """Returns whether any middleware may commit or roll back after the response and its background tasks."""
    for middleware in app.user_middleware:
        cls = middleware.cls
        is_known = getattr(cls, "__module__", "").startswith(("fastapi.", "oncekey.", "starlette."))
        if not is_known and not (isinstance(cls, type) and issubclass(cls, BaseHTTPMiddleware)):
            return True
    return False


def find_error_middleware(app: FastAPI) -> ServerErrorMiddleware | None:
    """Returns the middleware that answers an unhandled exception. Tracing may have put another around it."""
    found = None
    layer: Any = app.middleware_stack
    while layer is not None and not isinstance(layer, fastapi.routing.APIRouter):
        if isinstance(layer, ServerErrorMiddleware):
            found = layer
        elif type(layer).__module__.startswith("oncekey."):
            return found
        layer = getattr(layer, "app", None)
    return None


@cache
def check_assumptions() -> None:
    """Raises `ConfigurationError` unless this module understands a small application."""

    def check_access(x_secret: Annotated[str, Header()]) -> None: ...

    def protect() -> None: ...

    router = fastapi.APIRouter()
    router.add_api_route("/b", lambda: None, methods=["POST"], dependencies=[Depends(protect)])
    app = FastAPI(openapi_url=None)
    app.include_router(router, prefix="/a", dependencies=[Depends(check_access)])
    scope = {"type": "http", "method": "POST", "path": "/a/b", "root_path": "", "query_string": b"", "headers": []}
    try:
        (route,) = find_routes(app.routes)
        if (
            isinstance(route, Route)
            and route.matches(scope)
            and route.errors_before(protect, HTTPConnection(scope), {})
        ):
            return
        cause = None
    except Exception as error:
        cause = error
    raise ConfigurationError(
        f"oncekey cannot read the routes of FastAPI {fastapi.__version__}; use another version of either"
    ) from cause
