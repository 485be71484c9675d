"""Django's database connections."""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import Any

from django.db import InterfaceError, connections, transaction
from django.db.backends.base.base import BaseDatabaseWrapper
from django.utils.connection import ConnectionProxy

from oncekey._drivers import not_postgresql
from oncekey._drivers.base import COMMIT_ADVICE, Connection, Pool, TransactionState
from oncekey._errors import ConfigurationError
from oncekey._options import Settings

_IN_ERROR = 3  # libpq's PQTRANS_INERROR


def adapt(source: Any) -> Connection | Pool | None:
    if isinstance(source, BaseDatabaseWrapper | ConnectionProxy):
        return DjangoConnection(connections[source.alias])
    return None


def check_database(wrapper: BaseDatabaseWrapper) -> None:
    if wrapper.vendor != "postgresql":
        raise not_postgresql(f"the database {wrapper.alias!r} uses {wrapper.vendor}")
    if not wrapper.settings_dict["AUTOCOMMIT"]:
        raise ConfigurationError(f"oncekey needs Django's default, AUTOCOMMIT = True, for {wrapper.alias!r}")


class _Rollback(Exception):  # noqa: N818, because it is not an error
    """Makes an atomic block roll back."""


class DjangoConnection(Connection):
    """Runs the transaction as an atomic block, inside which Django refuses `commit()` and `rollback()`."""

    is_async = False

    def __init__(self, native: Any) -> None:
        super().__init__(native)
        self._block = ExitStack()

    def in_transaction(self) -> bool:
        """The atomic blocks of a `TestCase` do not count, because the code under test does not have them."""
        if not self.native.in_atomic_block:
            return self.native.connection is not None and not self.native.autocommit
        try:
            with transaction.atomic(using=self.native.alias, savepoint=False, durable=True):
                return False
        except RuntimeError:
            return True

    async def begin(self, *, nested: bool = False) -> None:
        """Without `nested`, keeps the transaction of an enclosing block open after that block has exited.

        Django counts the open blocks of a connection, and ends the transaction when the last one exits.
        """
        has_savepoint = nested or not self.in_transaction()
        self._block.enter_context(transaction.atomic(using=self.native.alias, savepoint=has_savepoint))

    async def prepare_commit(self) -> TransactionState:
        if self.native.vendor == "postgresql":
            if self.native.connection is None or self.native.connection.closed:
                raise InterfaceError("the connection is closed")
            if self.native.connection.info.transaction_status == _IN_ERROR:
                return TransactionState.ABORTED
        if transaction.get_rollback(using=self.native.alias):
            await self.rollback()
            await self.begin(nested=True)
            return TransactionState.RESTARTED
        return TransactionState.INTACT

    async def commit(self) -> None:
        self._block.close()

    async def rollback(self) -> None:
        with suppress(Exception), self._block:
            raise _Rollback

    async def withdraw(self) -> None:
        # Nothing was written, and a rollback would spoil an enclosing block that may yet execute the request.
        self._block.close()

    async def execute(self, statement: str) -> None:
        with self._cursor() as cursor:
            cursor.execute(statement)

    async def fetch_row(self, statement: str, *parameters: object) -> Sequence[Any]:
        with self._cursor() as cursor:
            cursor.execute(statement, parameters)
            return tuple(cursor.fetchone())

    @contextmanager
    def _cursor(self) -> Iterator[Any]:
        """Yields the driver's cursor. Django's would log the key and the response, and put them in the SQL text."""
        check_database(self.native)
        with self.native.cursor() as django_cursor, self.native.wrap_database_errors:
            if self.native.Database.__name__ == "psycopg2":
                yield django_cursor.cursor  # It cannot send parameters separately.
            else:
                with self.native.Database.Cursor(self.native.connection) as cursor:
                    yield cursor

    async def close(self) -> None:
        self.native.close()

    def explain(self, error: BaseException) -> None:
        if isinstance(error, transaction.TransactionManagementError) and "forbidden" in str(error):
            error.add_note(f"{COMMIT_ADVICE} To undo the writes, raise an exception or call set_rollback(True).")

    def default_settings(self) -> Settings:
        from oncekey.django._settings import configuration  # That package imports this module.

        return configuration().settings
