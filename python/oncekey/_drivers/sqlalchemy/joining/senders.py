"""Tells which session has sent a statement, while several share oncekey's connection."""

from typing import Any

from sqlalchemy import event
from sqlalchemy.orm import ORMExecuteState, Session

# The execution option that names the session of a query.
_SENDER = "oncekey_sender"


def name_sender(query: ORMExecuteState) -> None:
    query.update_execution_options(**{_SENDER: query.session})


class Senders:
    """Attributes the statements of one transaction, until `close` is called.

    `own` is the session or the connection on which oncekey began that transaction. `listeners.py` reports every flush,
    and names the sender of a joined session's queries.
    """

    def __init__(self, own: object) -> None:
        self.own = own
        self.own_options = {_SENDER: own}  # The execution options that attribute a statement to `own`.
        self._flushing: list[Session] = []  # Innermost last. A flush's statements have no `_SENDER`.
        if isinstance(own, Session):
            event.listen(own, "do_orm_execute", name_sender)

    def close(self) -> None:
        if isinstance(self.own, Session):
            event.remove(self.own, "do_orm_execute", name_sender)

    def begin_flush(self, session: Session) -> None:
        self._flushing.append(session)

    def end_flush(self, session: Session) -> None:
        if session in self._flushing:
            self._flushing.remove(session)

    def find(self, context: Any) -> object | None:
        """Returns the sender of the statement with this execution context, or None if it bypassed the sessions."""
        if context is not None and _SENDER in context.execution_options:
            sender: object = context.execution_options[_SENDER]
            return sender
        return self._flushing[-1] if self._flushing else None
