"""The dependency that claims a request's key, and what each route's dependencies mean for it."""

import inspect
from collections.abc import AsyncIterator, Callable
from typing import Any

from fastapi import Depends, FastAPI
from fastapi.exceptions import RequestValidationError
from fastapi.routing import APIRoute
from starlette.requests import HTTPConnection
from starlette.types import Scope

from oncekey._drivers import adapt
from oncekey._drivers.base import Connection
from oncekey._errors import ConfigurationError, logger
from oncekey._exchange import Exchange
from oncekey._options import SAFE_METHODS, Settings
from oncekey._ordinary import OrdinaryExchange
from oncekey._transactional import TransactionalExchange
from oncekey.fastapi._internals import Route, find_routes, is_generator
from oncekey.fastapi._store import Database
from oncekey.fastapi._visit import VISIT, Skipped, Visit, to_request

_ROUTE = "oncekey.route"  # A key of the ASGI scope.


class Dependency:
    """Protects the routes that depend on it. `get_db` makes them transactional."""

    is_fallback = False
    """Whether it applies only to a route that has no other."""

    overridden: frozenset[str] = frozenset()
    """The names of the arguments that were passed to `with_options` or `transactional`."""

    has_route_class = False
    """Whether the application has asked this `Idempotency` to protect whole routers."""

    def __init__(
        self,
        database: Database,
        settings: Settings,
        scope: Callable[..., Any],
        get_db: Callable[..., Any] | None = None,
        root: "Dependency | None" = None,
    ) -> None:
        self.database = database
        self.settings = settings
        self.scope = scope
        self.get_db = get_db
        self.root = root or self
        # FastAPI finds the dependencies of a dependency in its signature.
        parameters = [
            inspect.Parameter("request", inspect.Parameter.KEYWORD_ONLY, annotation=HTTPConnection),
            inspect.Parameter("scope", inspect.Parameter.KEYWORD_ONLY, default=Depends(scope)),
        ]
        if get_db is not None:
            parameters.append(inspect.Parameter("db", inspect.Parameter.KEYWORD_ONLY, default=Depends(get_db)))
        self.__signature__ = inspect.Signature(parameters)

    def is_turned_off(self, app: FastAPI) -> bool:
        """Tests turn all routes off by overriding the `Idempotency` from which they come."""
        return self.root in app.dependency_overrides

    def settings_in(self, app: FastAPI) -> Settings:
        return self.settings.update({"enabled": False}) if self.is_turned_off(app) else self.settings

    async def __call__(self, *, request: HTTPConnection, scope: object, db: object = None) -> AsyncIterator[None]:
        """Claims the key. Unless the handler may run, it raises `Skipped`, and the middleware responds."""
        if request.scope.get("method", "GET") in SAFE_METHODS:
            yield
            return
        visit: Visit | None = request.scope.get(VISIT)
        if visit is None or visit.app is not request.app:
            raise ConfigurationError("call `idempotency.init_app(app)` for the application that has this route")
        route = RouteTable.of(visit.app).find(request.scope)
        if route is None or self not in route.dependencies:
            raise ConfigurationError(f"cannot find oncekey among the declared dependencies of {request.url.path}")
        if route.dependency is not self or visit.call.visit is visit:
            yield
            return
        errors = route.route.errors_before(self, request, visit.app.dependency_overrides)
        if errors:
            # An earlier dependency, which may be an access check, has not run.
            raise RequestValidationError(errors)
        visit.has_exit_code = route.has_exit_code
        try:
            exchange = await self._start(visit, route, request, scope, db)
        finally:
            visit.leave_admission()
        try:
            yield
        except BaseException as error:
            visit.error = error
            if isinstance(exchange, TransactionalExchange):
                exchange.note_exception(error)
            raise
        finally:
            # The application's dependency exits next, and may commit whatever is left.
            if isinstance(exchange, TransactionalExchange):
                await exchange.roll_back()

    async def _start(
        self, visit: Visit, route: "ProtectedRoute", request: HTTPConnection, scope: object, db: object
    ) -> Exchange:
        # A duplicate that has waited comes here a second time, with its exchange.
        exchange = visit.exchange or await self._create_exchange(visit, route, request)
        earlier = visit.call.visit
        if earlier is not None and earlier.exchange is not None and earlier.is_retried_by(exchange, scope):
            exchange = visit.exchange = earlier.exchange
        else:
            visit.exchange = exchange
            if earlier is not None and earlier.exchange is not None and earlier.is_over:
                visit.call.visit = None
                await earlier.exchange.abort()
            elif earlier is not None:
                raise ConfigurationError("one request cannot run two protected routes at the same time")
            if isinstance(exchange, TransactionalExchange):
                exchange.connection = route.adapt(db)
            if not await exchange.start(scope):
                visit.is_skipped = True
                raise Skipped
        visit.scope = scope
        visit.call.visit = visit
        visit.call.slot.operation = exchange.operation
        return exchange

    async def _create_exchange(self, visit: Visit, route: "ProtectedRoute", request: HTTPConnection) -> Exchange:
        settings = self.settings_in(visit.app)
        if settings.enabled:
            self.database.check()
        message = to_request(request.scope)
        if message.may_have_key(settings):
            message.body = await visit.body.read_all(settings.max_request_size)
        exchange_class = TransactionalExchange if settings.transactional else OrdinaryExchange
        return exchange_class(self.database.store(), settings, route.route.path, message)


class ProtectedRoute:
    """A route that has a `Dependency`. Creating it raises `ConfigurationError` if they do not fit together."""

    def __init__(self, route: Route, dependencies: list[Dependency]) -> None:
        self.route = route
        self.dependencies = dependencies
        # If a router and its route both have one, the route's applies.
        explicit = [dependency for dependency in dependencies if not dependency.is_fallback]
        self.dependency = (explicit or dependencies)[-1]
        others = [other for other in route.dependencies if not isinstance(other, Dependency)]
        self.has_exit_code = any(map(is_generator, others))
        self.needs_admission = route.opens_session_before(self.dependency)
        self._is_async = inspect.iscoroutinefunction(route.endpoint)

        self.dependency.settings.check_mode(route.path)
        if any(other.get_db is not None for other in dependencies) and self.dependency.get_db is None:
            raise ConfigurationError(f"{route.path} is both transactional and ordinary; keep one of them")
        # Without its router's scope or `ttl`, for example, the route could leak a response or repeat an operation.
        lost = {name for outer in explicit[:-1] for name in outer.overridden} - self.dependency.overridden
        if lost and self.dependency.settings.enabled:
            raise ConfigurationError(
                f"the oncekey dependency of {route.path} replaces its router's, which sets {', '.join(sorted(lost))}; "
                "pass the same options to the route's `with_options` or `transactional`"
            )
        ignores_body = any(not name.startswith("query:") for name in self.dependency.settings.fingerprint_ignore)
        if ignores_body and route.reads_body_before(self.dependency):
            raise ConfigurationError(
                f"a dependency of {route.path} reads the body before oncekey, and FastAPI would skip it for a retry "
                "that omits an ignored value; remove fingerprint_ignore, or move the value to a header"
            )
        get_db = self.dependency.get_db
        if get_db is not None and is_generator(route.endpoint):
            raise ConfigurationError(
                f"{route.path} is transactional, but its handler has `yield`, so it would run only after the commit; "
                "do the writes first and return a StreamingResponse, or make the route ordinary"
            )
        if get_db is not None and not route.shares_result(get_db, self.dependency):
            raise ConfigurationError(
                f"{route.path} is transactional, so its handler must use the same session as oncekey, until the "
                'response is sent; declare it with a plain `Depends(get_db)`, without scope="function" or use_cache, '
                "and not under `Security`"
            )

    def check_at_startup(self) -> None:
        """Makes the check of `adapt` early, if the engine or the dependency shows that sessions are synchronous."""
        get_db = self.dependency.get_db
        if get_db is not None and (self.dependency.database.is_synchronous or inspect.isgeneratorfunction(get_db)):
            self._refuse_async_handler()

    def warn_of_unused_session(self) -> None:
        """A plain function may return a session that the handler gets elsewhere, such as from middleware."""
        get_db = self.dependency.get_db
        if get_db is not None and is_generator(get_db) and not self.route.uses_of(get_db):
            logger.warning(
                "%s is transactional, but its handler does not depend on %s, the only session that oncekey commits",
                self.route.path,
                getattr(get_db, "__name__", get_db),
            )

    def adapt(self, db: object) -> Connection:
        connection = adapt(db)
        if not isinstance(connection, Connection):
            raise ConfigurationError(f"{self.route.path} needs a session or a connection, not a {type(db).__name__}")
        if not connection.is_async:
            self._refuse_async_handler()
        return connection

    def _refuse_async_handler(self) -> None:
        # It would block the event loop while it waits for a lock, and the lock's holder needs the loop to commit.
        if self._is_async:
            raise ConfigurationError(
                f"{self.route.path} is transactional, and its session or the engine of `Idempotency` is synchronous; "
                "declare its handler with `def` instead of `async def`, or make the route ordinary"
            )


class RouteTable:
    """The routes of one application."""

    def __init__(self, app: FastAPI) -> None:
        self._app = app
        # A router can be included several times, so one of its routes can have several entries.
        self._entries: dict[int, list[tuple[Route, ProtectedRoute | None]]] = {}
        self._with_admission: list[ProtectedRoute] = []
        self.mounted_apps: list[FastAPI] = []

    @staticmethod
    def of(app: FastAPI) -> "RouteTable":
        table: RouteTable = app.state.oncekey_routes
        return table

    def load(self) -> list[ProtectedRoute]:
        """Reads the routes again. Returns the protected ones."""
        entries: dict[int, list[tuple[Route, ProtectedRoute | None]]] = {}
        mounted_apps = []
        for route in find_routes(self._app.routes):
            if isinstance(route, FastAPI):
                mounted_apps.append(route)
                continue
            dependencies = [dependency for dependency in route.dependencies if isinstance(dependency, Dependency)]
            is_protected = dependencies and route.methods - SAFE_METHODS
            protected = ProtectedRoute(route, dependencies) if is_protected else None
            entries.setdefault(id(route.original), []).append((route, protected))
        self._entries = entries
        self.mounted_apps = mounted_apps
        routes = [protected for routes in entries.values() for _, protected in routes if protected is not None]
        self._with_admission = [route for route in routes if route.needs_admission]
        return routes

    def unprotected_writes(self) -> list[str]:
        """Returns the paths of the loaded routes that accept a write and have no oncekey dependency."""
        entries = [entry for routes in self._entries.values() for entry in routes]
        return sorted({route.path for route, protected in entries if not protected and route.methods - SAFE_METHODS})

    def has_protected_routes(self) -> bool:
        return bool(self.load()) or any(RouteTable(app).has_protected_routes() for app in self.mounted_apps)

    def find_admission(self, scope: Scope) -> ProtectedRoute | None:
        """Returns a route that needs admission, and that the router is likely to choose for a request."""
        for protected in self._with_admission:
            if scope["method"] in protected.route.methods and protected.route.matches(scope):
                return protected
        return None

    def find(self, scope: Scope) -> ProtectedRoute | None:
        """Returns the route that the router has chosen for a request, if it is protected."""
        if not isinstance(scope.get("route"), APIRoute) or scope["app"] is not self._app:
            return None
        found: ProtectedRoute | None = scope.get(_ROUTE)
        if found is not None and found.route.original is scope["route"]:
            return found
        for is_reloaded in (False, True):
            if is_reloaded:
                self.load()  # The route was added after the application started.
            for route, protected in self._entries.get(id(scope["route"]), ()):
                if route.matches(scope):
                    scope[_ROUTE] = protected
                    return protected
        return None
