"""Finds the work that reaches a session after its `before_commit` listeners have run (protocol rule Q16)."""

from sqlalchemy import Connection, event
from sqlalchemy.orm import Session

from oncekey._drivers.sql_text import is_write
from oncekey._drivers.sqlalchemy.queues import filled_queues


class LateWork:
    """Watches the statements and the queues of one session's transaction, until `close` is called.

    The listeners may have to check a later write, or to save a later event. Neither needs a flush.
    """

    def __init__(self, connections: tuple[Connection, ...]) -> None:
        self._has_written = False
        self._filled_queues: set[object] = set()
        self._connections: list[Connection] = []
        for connection in connections:
            self.watch(connection)

    def watch(self, connection: Connection) -> None:
        """Call it with each connection that the transaction opens later."""
        if connection not in self._connections:
            self._connections.append(connection)
            event.listen(connection, "before_cursor_execute", self._note_statement)

    def _note_statement(self, _connection: Connection, _cursor: object, statement: str, *_: object) -> None:
        self._has_written = self._has_written or is_write(statement)

    def reset(self, session: Session) -> None:
        """Forgets the work so far, because the listeners have just seen it."""
        self._has_written = False
        self._filled_queues = filled_queues(session)

    def exists(self, session: Session) -> bool:
        """Returns whether a statement has written since `reset`, or a queue that was empty has been filled.

        A queue that the listeners have not emptied does not count, because another call could repeat its work.
        """
        return self._has_written or bool(filled_queues(session) - self._filled_queues)

    def close(self) -> None:
        """Stops listening, because a connection to which the session is bound outlives the transaction."""
        for connection in self._connections:
            event.remove(connection, "before_cursor_execute", self._note_statement)
