"""Runs a single call, such as `install_schema`, on whatever database object or URL the application passes."""

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from typing import Any

from oncekey._coroutines import T, run_sync
from oncekey._drivers import adapt, pool_for_url
from oncekey._drivers.base import Connection, Pool, transaction
from oncekey._errors import ConfigurationError


def call_sync(function: Callable[..., Coroutine[Any, Any, T]], database: object, /, *args: Any, **kwargs: Any) -> T:
    """Calls the asynchronous form of a public function with a URL or a synchronous database."""
    if isinstance(database, str):
        with ThreadPoolExecutor(1) as thread:  # This one may have a running loop.
            return thread.submit(asyncio.run, function(database, *args, **kwargs)).result()
    if adapt(database).is_async:
        raise ConfigurationError(f"this database is asynchronous; use `await oncekey.{function.__name__}(...)`")
    return run_sync(function(database, *args, **kwargs))


@asynccontextmanager
async def transaction_on(database: object) -> AsyncIterator[Connection]:
    """Runs a block in a transaction, or in a savepoint of an open one. It closes what it has opened for a URL."""
    source = pool_for_url(database) if isinstance(database, str) else adapt(database)
    try:
        async with transaction(source) as connection:
            yield connection
    finally:
        if isinstance(source, Pool):
            await source.close_idle(0)
