"""A session that takes part in oncekey's transaction (protocol rule Q16)."""

from typing import Any

from sqlalchemy import Connection, Engine
from sqlalchemy.orm import Session

from oncekey._drivers.sqlalchemy.access import check, guard_statements
from oncekey._drivers.sqlalchemy.rules import Action
from oncekey._drivers.sqlalchemy.state import state_of


class JoiningSession(Session):
    """A session that takes part in oncekey's transaction if one is open, for a service that opens its own session.

    **Experimental,** because oncekey cannot detect every misuse. See `docs/python/joining-session.md`.

    ```python
    new_session = sessionmaker(engine, class_=JoiningSession)
    new_async_session = async_sessionmaker(async_engine, sync_session_class=JoiningSession, expire_on_commit=False)
    ```

    **In a transactional FastAPI route, `once` or a step,** it loads its own objects, but works in a savepoint on
    oncekey's connection. Commit it with `commit_or_flush`, which releases the savepoint, and defers the `then` callback
    and the session's `after_commit` listeners. Its rollback undoes only its own writes (protocol rule Q16).

    **Anywhere else, it is a plain session.** That includes a thread that does not inherit the caller's context
    variables, and a session that you give to oncekey itself, through `get_db`, `once` or a step.

    A misuse, such as calling the session's `commit` or using two sessions at the same time, fails the operation with
    `TransactionError`, and nothing commits.

    **The `after_commit` listeners** run after oncekey's commit, once for each `commit_or_flush`, and before that call's
    `then` callback. They run at once if your own code commits the transaction, as with `once(..., join=True)`. While
    they wait, no listener hears of a `rollback()` that follows mere reads, and oncekey watches their *queues*: the
    lists, sets, dictionaries and deques in `Session.info` and in the session's attributes.

    - The operation fails if a listener for the start or the end of a transaction or a savepoint removes committed work
      from a queue, or if an abandoned write adds to one.
    - oncekey cannot see a flag, or a queue that is inside another object or outside the session. It also lets a flush
      listener or your own code empty a queue. A row can then commit without its job, so move that work into `then`.
    """

    _oncekey_can_join = True  # `state_of` looks for this attribute.

    def get_bind(self, mapper: Any = None, **arguments: Any) -> Engine | Connection:
        """Returns oncekey's connection for a statement while the session is joined, and otherwise the usual bind."""
        bind = super().get_bind(mapper, **arguments)
        # Return the engine to an application that only asks for it, for example to read its dialect.
        is_for_statement = mapper is not None or arguments.get("clause") is not None
        unit = check(self, Action.READ).unit if is_for_statement else None
        return bind if unit is None else unit.connect(bind)

    def connection(self, bind_arguments: Any = None, execution_options: Any = None) -> Connection:
        """Returns oncekey's connection while the session is joined, and otherwise its own."""
        unit = check(self, Action.READ).unit
        if unit is None:
            connection = super().connection(bind_arguments, execution_options)
            guard_statements(self)
            return connection
        bind = (bind_arguments or {}).get("bind") or self.get_bind(**(bind_arguments or {}))
        return super().connection({"bind": unit.connect(bind, execution_options)})

    def rollback(self) -> None:
        """Rolls back. While `after_commit` listeners wait, a rollback after mere reads is not reported to listeners."""
        unit = state_of(self).unit
        if unit is not None and unit.needs_silent_rollback():
            unit.leave()
            self.expire_all()
        super().rollback()

    def expunge_all(self) -> None:
        """Removes all objects from the session, as `close` does. That abandons their unflushed changes."""
        if (queues := state_of(self).queues) is not None:
            queues.before_discarding(self)
        super().expunge_all()
