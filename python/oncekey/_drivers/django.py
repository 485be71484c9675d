"""Django's database connections.

Django keeps one connection per thread, so there is no checkout to intercept. For as long as oncekey's
transaction is open, the methods with which Django commits and rolls back are replaced instead. Django's
own bookkeeping is unchanged, so `atomic(durable=True)`, `ATOMIC_REQUESTS` and `set_rollback` work as usual.
"""

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from copy import deepcopy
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

# The state of a connection outside any atomic block.
_NO_ATOMIC_BLOCK: dict[str, object] = {"autocommit": True, "in_atomic_block": False, "commit_on_exit": True}
_NO_ATOMIC_BLOCK |= {"needs_rollback": False, "atomic_blocks": [], "savepoint_ids": [], "run_on_commit": []}


def adapt(source: Any) -> Database | None:
    is_connection = isinstance(source, BaseDatabaseWrapper | ConnectionProxy)
    return database(source.alias, adopts_atomic_blocks=False) if is_connection else None


def check_database(wrapper: BaseDatabaseWrapper) -> None:
    if wrapper.vendor != "postgresql":
        raise ConfigurationError(f"oncekey needs PostgreSQL, but the database {wrapper.alias!r} uses {wrapper.vendor}")
    if not wrapper.settings_dict["AUTOCOMMIT"]:
        raise ConfigurationError(f"oncekey needs Django's default, AUTOCOMMIT = True, for {wrapper.alias!r}")


class _Database(Database):
    """`adopts_atomic_blocks` means that the blocks open at the claim end first, as that of `ATOMIC_REQUESTS` does.

    Otherwise they enclose the operation, as that of a `TestCase` does, and oncekey's transaction is a savepoint.
    """

    def __init__(self, alias: str, *, adopts_atomic_blocks: bool) -> None:
        super().__init__()
        check_database(connections[alias])
        self._alias, self._adopts_atomic_blocks = alias, adopts_atomic_blocks

    async def connect(self) -> Connection:
        wrapper = connections[self._alias]
        wrapper.close_if_health_check_failed()
        return _Connection(wrapper, is_nested=not wrapper.get_autocommit() and not self._adopts_atomic_blocks)

    async def release(self, connection: "_Connection") -> None:
        connection.restore.close()
        if connection.is_lost():
            connection.wrapper.close()
        elif not connection.is_nested:
            connection.native.autocommit = connection.wrapper.autocommit

    def rest(self) -> None:
        if (wrapper := connections[self._alias]).autocommit:
            wrapper.close()

    def after_commit(self, callback: Callback) -> object:
        wrapper: Any = connections[self._alias]
        return wrapper.on_commit(callback) if wrapper.in_atomic_block else callback()


database = cache(_Database)


class _Connection(Connection):
    def __init__(self, wrapper: Any, *, is_nested: bool) -> None:
        super().__init__(wrapper.connection)
        self.wrapper, self.is_nested = wrapper, is_nested
        self._is_open = False
        self.restore = ExitStack()

    async def begin(self) -> None:
        if self.is_nested and not self._is_open:
            await self.execute("SAVEPOINT oncekey_operation")
        elif not self.is_nested and self.native.autocommit:
            with self.wrapper.wrap_database_errors:
                self.native.autocommit = False
        self._is_open = True

    async def end(self, *, commit: bool) -> None:
        if self._is_open and self.is_nested:
            undo = [] if commit else ["ROLLBACK TO oncekey_operation"]
            await self.execute(*undo, "RELEASE oncekey_operation")
        elif self._is_open and (commit or not self.is_lost()):
            with self.wrapper.wrap_database_errors:
                (self.native.commit if commit else self.native.rollback)()
        self._is_open = False

    async def execute(self, *statements: str) -> None:
        with self.wrapper.wrap_database_errors, self.native.cursor() as cursor:
            cursor.execute("; ".join(statements))

    async def fetch_row(self, statement: str, *parameters: object) -> Sequence[Any]:
        with self.wrapper.wrap_database_errors, self.native.cursor() as cursor:
            cursor.execute(statement, parameters)
            return tuple(cursor.fetchone())

    async def intercept(self, shared: SharedConnection) -> None:
        # An atomic block that oncekey takes over may already have written. The status 0 is libpq's PQTRANS_IDLE.
        is_adopted = not self.is_nested and self.native.info.transaction_status != 0
        has_written = is_adopted and (await self.fetch_row("SELECT pg_current_xact_id_if_assigned() IS NOT NULL"))[0]
        wrapper, handle = self.wrapper, shared.adopt(has_written=has_written)
        if self.is_nested:
            # Hide the enclosing blocks, so that the handler behaves in a test as it does in production.
            self.restore.callback(vars(wrapper).update, {name: getattr(wrapper, name) for name in _NO_ATOMIC_BLOCK})
            vars(wrapper).update(deepcopy(_NO_ATOMIC_BLOCK))
        else:
            # Returning to an earlier savepoint would lose the claim. Django rolls back the outer block instead.
            wrapper.savepoint_ids = [None] * len(wrapper.savepoint_ids)

        def _commit() -> None:
            run_sync(handle.end(commit=True))

        def _rollback() -> None:
            run_sync(handle.end(commit=False))

        def _set_autocommit(autocommit: bool) -> None:
            if not autocommit:
                run_sync(handle.begin())

        def run_and_clear_commit_hooks() -> None:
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
            _rollback()

        def _prepare_cursor(native: Any) -> Any:
            cursor = type(wrapper)._prepare_cursor(wrapper, native)
            for name in _UNWRAPPED_METHODS:
                if hasattr(native, name):
                    setattr(cursor, name, partial(run, "CALL", getattr(cursor, name)))
            return cursor

        def run(statement: object, method: Callable[..., Any], /, *args: object, **kwargs: object) -> Any:
            return run_sync(handle.execute(statement, partial(method, *args, **kwargs), autocommit=wrapper.autocommit))

        def execute(call: Callable[..., Any], statement: object, *args: object) -> Any:
            return run(statement, call, statement, *args)

        # Each of these replaces Django's method of the same name.
        for new in (_commit, _rollback, _set_autocommit, run_and_clear_commit_hooks, on_commit, close, _prepare_cursor):
            setattr(wrapper, new.__name__, new)
            self.restore.callback(delattr, wrapper, new.__name__)
        wrapper.execute_wrappers.insert(0, execute)
        self.restore.callback(wrapper.execute_wrappers.remove, execute)
