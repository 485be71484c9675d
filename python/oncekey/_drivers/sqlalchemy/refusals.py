"""The reasons why oncekey refuses a use of a session or a connection, each with its message."""

from enum import Enum

from oncekey._drivers.advice import COMMIT_ADVICE
from oncekey._errors import TransactionError

_BIND_ADVICE = (
    "oncekey keeps the key on the bind that `session.get_bind()` returns without arguments. Make that the engine "
    "to which the session writes, with autocommit off, and send only plain SELECT statements to other binds"
)


class Refusal(Enum):
    """A misuse that raises `TransactionError`. Its value is the message."""

    # What a session may not do in its role, or for its caller. `rules.py` chooses among these.

    COMMITTED_OWN = COMMIT_ADVICE
    COMMITTED_JOINED = (
        "a `JoiningSession` was committed inside oncekey's transaction, by `commit()` or at the end of a `begin()` "
        "block. Replace `commit()` with `oncekey.sqlalchemy.commit_or_flush` or `acommit_or_flush`, or make that call "
        "the last statement of the block. If a helper opens the block, edit the helper. If a library commits, turn "
        "that off, as with `commit=False`. Then check each caller, because its next statements will run before the "
        "real commit, and a later error will undo the write. Move a task, an email or a webhook into `then`, use locks "
        "that end with the transaction, and move payments to a job. Use a plain session for a write that must survive "
        "an error, such as a count of wrong PINs. See oncekey's documentation, "
        "docs/python/joining-session.md"
    )
    UNCOMMITTED = (
        "a `JoiningSession` has changes that were neither committed nor rolled back, so nothing was committed. Call "
        "`commit_or_flush` on it before the handler returns, and not after a dependency's `yield`"
    )
    BEGAN_EARLIER = (
        "this `JoiningSession` began its transaction before oncekey did, so its writes would commit without the key; "
        "open a new session, or give oncekey the dependency that provides this one"
    )
    LOST_LOCK = (
        "this `JoiningSession` lost its lock when oncekey committed, so its write could overwrite another; give a task "
        "that the handler does not await a plain session"
    )
    SHARED = (
        "a `JoiningSession` was used to write while it was in the transaction of another request or job, so both "
        "failed. Open a new session for each use, instead of a global one or a thread-local `scoped_session`. To pass "
        "a session to a thread, use `contextvars.copy_context().run`"
    )
    OUTLIVED = "this `JoiningSession` has outlived the transaction that it joined, and its writes were rolled back"
    OTHER_DRIVER = "a `JoiningSession` can join only a session or a connection of SQLAlchemy"
    ROLLED_BACK = (
        "this operation's earlier writes were rolled back, so a `JoiningSession` would save only part of the "
        "operation. To save something despite the rollback, use a plain session"
    )
    PARTIAL_COMMIT = (
        "this request's earlier writes were rolled back, so `commit_or_flush` would save only part of the operation. "
        "If this code compensates for those writes, delete it. To save something despite the rollback, call the "
        "session's `commit`."
    )
    ABANDONED = "this handler's request has ended, and its transaction was rolled back"

    # How a joined session reaches oncekey's connection (`joining/units.py`)

    OTHER_ENGINE = "a `JoiningSession` must use the same engine as oncekey's transaction"
    OTHER_OPTION = "a `JoiningSession` must have the same {name} as oncekey's connection; set it on the engine"
    OWN_CONNECTION = "this `JoiningSession` has opened its own connection; its `get_bind` must call `super().get_bind`"

    # What several sessions have done on that connection (`joining/savepoints.py`), or to a queue (`queues.py`)

    NOT_NESTED = (
        "`JoiningSession`s share oncekey's connection, so they must be strictly nested: finish the inner one before "
        "the outer one, and do not use two at the same time, as with `gather` or threads. Give a task that you do not "
        "await a plain session"
    )
    MIXED_ROLLBACK = (
        "a rollback would have undone another session's write or lock, or kept its own write, so nothing was "
        "committed. Closing a `JoiningSession` rolls it back too. Once it has written, call `commit_or_flush` on it "
        "before another session writes. Do not write on a raw `connection()` while one is open, and do not roll back a "
        "savepoint around it"
    )
    EMPTIED_QUEUE = (
        "the session's `after_commit` listeners wait for oncekey's commit, but a rollback listener has emptied its "
        "{name!r} since `commit_or_flush`. They could miss work, so nothing was committed. Move each `begin_nested` "
        "before the first `commit_or_flush`, or move that work into `then`"
    )
    DAMAGED_QUEUE = (
        "a `JoiningSession`'s `after_commit` listeners wait for oncekey's commit, but the session's {name!r} has "
        "changed since `commit_or_flush`. They could miss work or act on an abandoned write, so nothing was committed. "
        "Open a new session for each transaction. If an `after_transaction_end` listener empties a queue, move that "
        "work into `then`. If it empties a cache, do so in `before_commit` too"
    )

    # The connections of oncekey's own session (`binds.py` and `session.py`)

    NO_DEFAULT_BIND = "the session has no default bind; give it `bind=engine`. " + _BIND_ADVICE
    READ_ONLY_BIND = "the key cannot be written, because its bind is read-only. " + _BIND_ADVICE
    OTHER_BIND = (
        "the session writes or locks rows on a connection to {url} that would not commit together with the key. "
        + _BIND_ADVICE
    )
    LATE_OPTION = (
        "oncekey has begun this transaction, so its isolation level and its other execution options cannot change; set "
        "{name} where the session is created, such as in get_db"
    )

    # `commit_or_flush` (`callbacks.py`, `objects.py` and `session.py`)

    CALLBACK_WITHOUT_COMMIT = (
        "with join=True, your own code commits, so oncekey cannot run `then`; call the callback yourself after that "
        "commit"
    )
    ENDLESS_FLUSH = "the session still has changes after {count} flushes; check its listeners"
    CHANGED_LATER = (
        "a {name} was changed after the last `commit_or_flush`, so nothing was committed. To save the change, call "
        "`commit_or_flush` again. If the change is only for the response, change a copy instead."
    )

    def error(self, **values: object) -> TransactionError:
        """Returns the error to raise, with `values` in the placeholders of its message."""
        return TransactionError(self.value.format(**values))
