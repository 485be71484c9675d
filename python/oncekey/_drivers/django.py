"""Django's database connections.

Django keeps one connection per thread, so there is no checkout to intercept. For as long as oncekey's
transaction is open, the methods with which Django commits and rolls back are replaced instead. Django's
own bookkeeping is unchanged, so `atomic(durable=True)`, `ATOMIC_REQUESTS` and `set_rollback` work as usual.
"""

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import cache, partial
from typing import Any

from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.utils.connection import ConnectionProxy

from oncekey._database import Callback, Connection, Database, run_sync
from oncekey._errors import ConfigurationError
from oncekey._shared import SharedConnection

# The cursor methods that run a statement without passing through `execute_wrappers`.
_UNWRAPPED_METHODS = ("callproc", "copy", "copy_expert", "copy_from", "stream")

_IDLE = 0  # libpq's PQTRANS_IDLE

# The state of a connection outside any atomic block.
_NO_ATOMIC_BLOCK: dict[str, Callable[[], object]] = {
    "autocommit": lambda: True,
    "in_atomic_block": lambda: False,
    "commit_on_exit": lambda: True,
    "needs_rollback": lambda: False,
    "atomic_blocks": list,
    "savepoint_ids": list,
    "run_on_commit": list,
}


def adapt(source: Any) -> Database | None:
    is_connection = isinstance(source, BaseDatabaseWrapper | ConnectionProxy)
    return database(source.alias, adopts_atomic_blocks=False) if is_connection else None


@cache
def database(alias: str, *, adopts_atomic_blocks: bool) -> "DjangoDatabase":
    """Returns the database `alias`.

    `adopts_atomic_blocks` says whether the atomic blocks that are open at the claim end before the
    operation does, as that of `ATOMIC_REQUESTS` does. Otherwise they enclose the operation, as that of a
    `TestCase` does, and oncekey's transaction is a savepoint in theirs.
    """
    check_database(connections[alias])
    return DjangoDatabase(alias, adopts_atomic_blocks)


def check_database(wrapper: BaseDatabaseWrapper) -> None:
    if wrapper.vendor != "postgresql":
        raise ConfigurationError(f"oncekey needs PostgreSQL, but the database {wrapper.alias!r} uses {wrapper.vendor}")
    if not wrapper.settings_dict["AUTOCOMMIT"]:
        raise ConfigurationError(
            f"oncekey needs AUTOCOMMIT = True, Django's default, for the database {wrapper.alias!r}"
        )


class DjangoDatabase(Database):
    def __init__(self, alias: str, adopts_atomic_blocks: bool) -> None:
        super().__init__()
        self._alias = alias
        self._adopts_atomic_blocks = adopts_atomic_blocks

    async def connect(self) -> Connection:
        wrapper = connections[self._alias]
        wrapper.close_if_health_check_failed()
        return _Connection(wrapper, is_nested=not wrapper.get_autocommit() and not self._adopts_atomic_blocks)

    def rest(self) -> None:
        wrapper = connections[self._alias]
        if wrapper.autocommit:
            wrapper.close()

    def after_commit(self, callback: Callback) -> object:
        wrapper = connections[self._alias]
        if not wrapper.in_atomic_block:
            return callback()
        wrapper.on_commit(callback)
        return None


class _Connection(Connection):
    def __init__(self, wrapper: Any, *, is_nested: bool) -> None:
        self.native = wrapper.connection
        self._wrapper = wrapper
        self._is_nested = is_nested
        self._is_open = False
        self._restore = ExitStack()

    async def begin(self) -> None:
        if self._is_open:
            return
        if self._is_nested:
            await self.execute("SAVEPOINT oncekey_operation")
        elif self.native.autocommit:
            with self._wrapper.wrap_database_errors:
                self.native.autocommit = False
        self._is_open = True

    async def commit(self) -> None:
        if self._is_nested:
            await self.execute("RELEASE oncekey_operation")
        else:
            with self._wrapper.wrap_database_errors:
                self.native.commit()
        self._end()

    async def rollback(self) -> None:
        try:
            if self._is_open and self._is_nested:
                await self.execute("ROLLBACK TO oncekey_operation", "RELEASE oncekey_operation")
            elif self._is_open and not self.native.closed:
                with self._wrapper.wrap_database_errors:
                    self.native.rollback()
        finally:
            self._end()

    async def restart(self) -> None:
        with self._wrapper.wrap_database_errors:
            self.native.rollback()

    def _end(self) -> None:
        self._is_open = False
        self._restore.close()
        if self.native.closed:
            self._wrapper.close()
        elif not self._is_nested:
            self.native.autocommit = self._wrapper.autocommit

    async def execute(self, *statements: str) -> None:
        with self._wrapper.wrap_database_errors, self.native.cursor() as cursor:
            cursor.execute("; ".join(statements))

    async def fetch_row(self, statement: str, parameters: Sequence[object]) -> Sequence[Any]:
        with self._wrapper.wrap_database_errors, self.native.cursor() as cursor:
            cursor.execute(statement, parameters)
            row: Sequence[Any] = cursor.fetchone()
            return row

    async def close(self) -> None:
        pass  # Django closes its connections itself.

    async def _has_written(self) -> bool:
        """Returns whether the atomic block that oncekey takes over has written anything."""
        if self._is_nested or self.native.info.transaction_status == _IDLE:
            return False
        return bool((await self.fetch_row("SELECT pg_current_xact_id_if_assigned() IS NOT NULL", ()))[0])

    async def intercept(self, shared: SharedConnection) -> None:
        wrapper, handle = self._wrapper, shared.create_handle(has_written=await self._has_written())
        if self._is_nested:
            # Hide the enclosing blocks, so that the handler behaves in a test as it does in production.
            self._restore.callback(vars(wrapper).update, {name: getattr(wrapper, name) for name in _NO_ATOMIC_BLOCK})
            vars(wrapper).update({name: create() for name, create in _NO_ATOMIC_BLOCK.items()})
        else:
            # Returning to an earlier savepoint would lose the claim. Django rolls back the outer block instead.
            wrapper.savepoint_ids = [None] * len(wrapper.savepoint_ids)

        def set_autocommit(autocommit: bool) -> None:
            if not autocommit:
                run_sync(handle.enter_block())

        def defer_commit_hooks() -> None:
            hooks, wrapper.run_on_commit = wrapper.run_on_commit, []
            shared.callbacks += [hook for _, hook, _ in hooks]

        def on_commit(func: Callback, robust: bool = False) -> None:
            if wrapper.autocommit:
                shared.callbacks.append(func)
            else:
                type(wrapper).on_commit(wrapper, func, robust)

        def close() -> None:
            """Has the effects of closing, but keeps the connection, which a pool would give to another request."""
            wrapper.run_on_commit, wrapper.needs_rollback = [], wrapper.in_atomic_block
            run_sync(handle.rollback())

        def prepare_cursor(native: Any) -> Any:
            cursor = type(wrapper)._prepare_cursor(wrapper, native)
            for name in _UNWRAPPED_METHODS:
                if hasattr(native, name):
                    setattr(cursor, name, partial(call_unwrapped, getattr(cursor, name)))
            return cursor

        def call_unwrapped(method: Callable[..., Any], /, *args: object, **kwargs: object) -> Any:
            return run_sync(handle.execute("CALL", partial(method, *args, **kwargs), autocommit=wrapper.autocommit))

        def execute(call: Callable[..., Any], statement: object, *args: object) -> Any:
            return run_sync(handle.execute(statement, lambda: call(statement, *args), autocommit=wrapper.autocommit))

        replacements = {
            "_commit": lambda: run_sync(handle.commit()),
            "_rollback": lambda: run_sync(handle.rollback()),
            "_set_autocommit": set_autocommit,
            "run_and_clear_commit_hooks": defer_commit_hooks,
            "on_commit": on_commit,
            "close": close,
            "_prepare_cursor": prepare_cursor,
        }
        for name, replacement in replacements.items():
            setattr(wrapper, name, replacement)
            self._restore.callback(delattr, wrapper, name)
        wrapper.execute_wrappers.insert(0, execute)
        self._restore.callback(wrapper.execute_wrappers.remove, execute)
