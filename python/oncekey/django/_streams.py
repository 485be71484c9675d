"""Records a streamed response when it ends, and makes `current_operation` work while its body is produced.

Django produces the body after every middleware has returned, and stops when the client disconnects. But the stream may
be what does the operation's work. So a stream that is being recorded keeps running without its client.
"""

import asyncio
import threading
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import suppress
from typing import Any

from asgiref.sync import async_to_sync, sync_to_async
from django.core.signals import request_finished, request_started
from django.db import close_old_connections, connections
from django.http import StreamingHttpResponse

from oncekey import _messages
from oncekey._coroutines import run_sync
from oncekey._errors import logger
from oncekey._messages import BodyCopy, Response
from oncekey._modes.execution import Execution, State
from oncekey._modes.settle import Ending
from oncekey._once.operation import GeneratorContext

# Keeps the producer tasks alive. The event loop holds only weak references, so they could be garbage-collected.
_producers: set[asyncio.Task[None]] = set()

# `_serving.stream` is the `Stream` of the request that the current thread is serving, if it has one.
_serving = threading.local()


class Stream:
    """Wraps the content of a streamed `response`, to copy it as it is produced.

    If `execution` is still running, it is finished when the stream ends, with `response_to_store` and the copied body.
    """

    def __init__(self, response: StreamingHttpResponse, execution: Execution, response_to_store: Response) -> None:
        self._execution = execution
        self._response_to_store = response_to_store
        self._copy = BodyCopy(execution.settings.max_response_size)
        self._context = GeneratorContext()
        self._context.operation = execution.operation()
        self._is_async = response.is_async
        self._pieces: Any = response.streaming_content
        self._is_being_produced = False
        # Whether we cancelled the stream for running too long. A generator that catches the cancellation would
        # otherwise seem to have ended normally.
        self._is_cut_off = False
        if execution.state is not State.RUNNING:
            response.streaming_content = self._aread() if self._is_async else self._read()
            return
        response.streaming_content = self._arelay() if self._is_async else self._read()
        close = response.close

        def drain_and_close() -> None:
            try:
                self.drain()
            finally:
                vars(response).pop("close", None)  # Break the reference cycle, which would hold the bodies.
                close()

        # Replace `close`, so that the stream is drained first. Under WSGI, a call of `close` is the only sign that the
        # client has disconnected. Django's `close` shuts the view's iterator down before any hook of ours could run.
        response.close = drain_and_close  # type: ignore[method-assign]
        _serving.stream = self
        # Connect strongly. For a weak receiver, Django registers a finalizer on each call, and never frees it.
        request_started.connect(_forget_stream, weak=False)
        request_finished.connect(_drain_unsent_stream, weak=False)

    @property
    def needs_draining(self) -> bool:
        return self._execution.state is State.RUNNING and not self._is_being_produced

    def drain(self) -> None:
        """Runs the rest of the stream without a client, for up to `STREAM_GRACE_SECONDS`, and records the outcome."""
        if not self.needs_draining:
            return
        deadline = time.monotonic() + _messages.STREAM_GRACE_SECONDS
        try:
            if self._is_async:
                async_to_sync(self._adrain)()
            else:
                for _ in self._read():
                    if time.monotonic() >= deadline:
                        break
        except Exception:
            self._log_failure()
        finally:
            self._finish(Ending.INTERRUPTED)

    def _read(self) -> Iterator[bytes]:
        while True:
            try:
                with self._context:
                    piece = next(self._pieces, None)
            except BaseException:
                self._finish(Ending.INTERRUPTED)
                raise
            if piece is None:
                self._finish(Ending.RETURNED)
                return
            self._copy.add(piece)
            yield piece

    async def _aread(self) -> AsyncIterator[bytes]:
        while True:
            with self._context:
                piece = await anext(self._pieces, None)
            if piece is None:
                return
            yield piece

    async def _adrain(self) -> None:
        async with asyncio.timeout(_messages.STREAM_GRACE_SECONDS) as limit:
            async for piece in self._aread():
                self._copy.add(piece)
                if limit.expired():
                    break
        if not limit.expired():
            await sync_to_async(self._finish)(Ending.RETURNED)

    async def _arelay(self) -> AsyncIterator[bytes]:
        """Yields the stream's pieces to Django, while a separate task produces them.

        Django cancels the sending task when the client disconnects. The separate task survives that, and finishes the
        work.
        """
        self._is_being_produced = True
        queue: asyncio.Queue[bytes | Exception | None] = asyncio.Queue(1)
        disconnected = asyncio.Event()
        producer = asyncio.create_task(self._produce(queue, disconnected))
        _producers.add(producer)
        producer.add_done_callback(_producers.discard)

        def cut_off() -> None:
            self._is_cut_off = True
            producer.cancel()

        def leave(*_: object) -> None:
            if not disconnected.is_set() and not producer.done():
                disconnected.set()
                with suppress(asyncio.QueueEmpty):
                    queue.get_nowait()  # Make room in the queue, or the producer could stay blocked in `put`.
                timer = producer.get_loop().call_later(_messages.STREAM_GRACE_SECONDS, cut_off)
                producer.add_done_callback(lambda _: timer.cancel())

        # Also call `leave` when Django's sending task ends. If that task is cancelled while it sends a piece, this
        # generator is suspended, and never sees the `CancelledError` below.
        sender = asyncio.current_task()
        assert sender is not None
        sender.add_done_callback(leave)
        try:
            while (piece := await queue.get()) is not None:
                if isinstance(piece, Exception):
                    raise piece
                yield piece
        except asyncio.CancelledError:
            leave()
            # Wait for the producer, so that the request's thread and database connections stay available to it.
            await asyncio.wait([producer])
            raise

    async def _produce(self, queue: asyncio.Queue[bytes | Exception | None], disconnected: asyncio.Event) -> None:
        ending, failure = Ending.INTERRUPTED, None
        try:
            async for piece in self._aread():
                self._copy.add(piece)
                await (asyncio.sleep(0) if disconnected.is_set() else queue.put(piece))
                if self._is_cut_off:
                    break
            ending = Ending.INTERRUPTED if self._is_cut_off else Ending.RETURNED
        except Exception as error:
            failure = error
            if disconnected.is_set():
                self._log_failure()
        finally:
            await sync_to_async(self._finish)(ending)
            await (sync_to_async(close_old_connections)() if disconnected.is_set() else queue.put(failure))

    def _finish(self, ending: Ending) -> None:
        if self._execution.state is State.RUNNING:
            self._response_to_store.body = self._copy.join()
            run_sync(self._execution.finish(self._response_to_store, ending))

    def _log_failure(self) -> None:
        logger.exception("the response of %s failed after the client had disconnected", self._execution.route)


def _forget_stream(**_: object) -> None:
    _serving.stream = None


def _drain_unsent_stream(**_: object) -> None:
    """Reads the unsent rest of a streamed response, so that its outcome is recorded. Runs on `request_finished`.

    The response's `close` method normally does this. But Django never calls `close` if other middleware replaced the
    response, or if the client disconnected while middleware was still handling the response.
    """
    stream: Stream | None = getattr(_serving, "stream", None)
    _forget_stream()
    if stream is not None and stream.needs_draining:
        stream.drain()
        for connection in connections.all(initialized_only=True):
            if not connection.in_atomic_block:  # Only a test has an atomic block open at this point.
                # Repeat Django's cleanup, which ran before the stream used the connection.
                connection.close_if_unusable_or_obsolete()
