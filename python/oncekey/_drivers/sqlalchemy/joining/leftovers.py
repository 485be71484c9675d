"""Recognizes the tasks and threads of a handler that go on after its transaction has rolled back."""

import sys
from asyncio import Task, all_tasks
from collections.abc import Callable
from typing import Any, ClassVar
from weakref import WeakSet

from oncekey._drivers.base import Connection, handlers_connection, running_task


class Leftovers:
    """What is left of the handler that ran on `connection`. `is_leftover` tells that from the caller's context."""

    has_joining_sessions: ClassVar[bool] = False
    """Whether this process has used a `JoiningSession`. Otherwise no rollback needs to search the tasks."""

    def __init__(self, connection: Connection, is_leftover: Callable[[], bool]) -> None:
        self._is_leftover = is_leftover
        self._tasks: WeakSet[Task[Any]] | None = None  # The handler's tasks at the time of its rollback.
        if sys.version_info >= (3, 12) and connection.is_async and self.has_joining_sessions:
            self._tasks = WeakSet(
                task for task in all_tasks() if task.get_context().get(handlers_connection) is connection
            )

    def include_caller(self) -> bool:
        # Exempt tasks once the handler's own have ended. A scheduler's timer can inherit the handler's context, and
        # pass it to every later job.
        if self._tasks is not None and running_task() and all(task.done() for task in self._tasks):
            return False
        return self._is_leftover()
