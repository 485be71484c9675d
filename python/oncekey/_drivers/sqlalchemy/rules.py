"""Decides what a session may do, from its role, its caller and the action (protocol rule Q16).

That rule has these decisions as a table, which a test checks. `access.py` finds the facts, and acts on the decision.
"""

from enum import Enum, auto

from oncekey._drivers.sqlalchemy.refusals import Refusal


class Role(Enum):
    """The part that a session has in oncekey's transactions. It can change with each of the session's own."""

    PLAIN = auto()
    """A session that is no `JoiningSession`, and on which oncekey has no transaction."""

    OWN = auto()
    """oncekey has begun its transaction on this session, which it got through `get_db`, `once` or a step."""

    IDLE = auto()
    """A `JoiningSession` that has neither joined nor opened a connection, so that it can still do either."""

    JOINED = auto()
    """A `JoiningSession` that works in a savepoint of oncekey's open transaction."""

    OUTLIVED = auto()
    """A joined session whose savepoint or transaction has ended without it, and has taken its writes along."""

    EARLY = auto()
    """A `JoiningSession` with a connection of its own. It has begun too early for any transaction of oncekey's."""

    REFUSED = auto()
    """Like `EARLY`, it may read. Its writes are refused, because they would belong to an operation that has ended.

    It still had changes when that operation ended, or it lost a lock with that operation's commit.
    """


class Caller(Enum):
    """Where the code runs that uses the session, according to its context variables."""

    OUTSIDE = auto()
    """In no transaction of oncekey's, for example in a job, an unprotected route or a thread without the context."""

    INSIDE = auto()
    """In a transactional route, `once` or a step. For a joined session, it is the one that the session has joined."""

    OTHER_OPERATION = auto()
    """In another transaction than the joined session's, or outside with a session from a thread-local registry."""

    OTHER_DRIVER = auto()
    """In a transaction that oncekey has begun with asyncpg, psycopg or Django."""

    LEFTOVER = auto()
    """In a task, a thread or a dependency that goes on after its operation has rolled back.

    For a plain session, this applies only if it was that route's own. A `JoiningSession` in a later task that has
    only inherited the context is `OUTSIDE`, once the handler's own tasks have ended (`callers.py`).
    """

    ABANDONED = auto()
    """In a `def` handler whose request has ended, if the session is that route's own."""


class Action(Enum):
    """What the caller does with the session."""

    READ = auto()
    """Begin a transaction, ask for a connection, or send a query."""

    CHANGE = auto()
    """Add an object, or flush. That need not send a write."""

    WRITE = auto()
    """Send a statement that writes."""

    COMMIT = auto()
    """Call `commit`, or end a `begin` block."""

    COMMIT_OR_FLUSH = auto()
    """Call `commit_or_flush` or `acommit_or_flush`."""

    KEEP_CHANGES = auto()
    """Still have unflushed changes when oncekey ends the caller's transaction."""


class Permission(Enum):
    """How an action proceeds if it is not refused."""

    ALLOW = auto()
    """The session acts as it would without oncekey."""

    JOIN = auto()
    """The session acts in oncekey's transaction, and `commit_or_flush` leaves the commit to oncekey."""


Verdict = Permission | Refusal

FATAL = frozenset(
    {
        Refusal.COMMITTED_OWN,
        Refusal.COMMITTED_JOINED,
        Refusal.UNCOMMITTED,
        Refusal.BEGAN_EARLIER,
        Refusal.LOST_LOCK,
        Refusal.SHARED,
    }
)
"""The refusals that fail the session's operation and the caller's, even if the application catches the error."""

# The callers for which a `JoiningSession` has no transaction to join, although it must not commit alone either.
_UNJOINABLE = {Caller.LEFTOVER: Refusal.ROLLED_BACK, Caller.OTHER_DRIVER: Refusal.OTHER_DRIVER}


def decide(role: Role, caller: Caller, action: Action, *, has_lost_lock: bool = False) -> Verdict:
    """Returns whether the action is allowed, joins oncekey's transaction, or is refused.

    `has_lost_lock` only chooses the message for a session whose role is `REFUSED`.
    """
    if caller is Caller.ABANDONED:
        # Refuse even a read. Nobody would end its transaction, so its row locks would stay held.
        return Refusal.PARTIAL_COMMIT if action is Action.COMMIT_OR_FLUSH else Refusal.ABANDONED
    match role:
        case Role.PLAIN:
            is_partial = caller is Caller.LEFTOVER and action is Action.COMMIT_OR_FLUSH
            return Refusal.PARTIAL_COMMIT if is_partial else Permission.ALLOW
        case Role.OWN:
            return Refusal.COMMITTED_OWN if action is Action.COMMIT else Permission.JOIN
        case Role.IDLE:
            return _decide_idle(caller, action)
        case Role.JOINED:
            return _decide_joined(caller, action)
        case Role.OUTLIVED:
            return _decide_outlived(action)
        case Role.EARLY:
            return _decide_separate(caller, action, Refusal.BEGAN_EARLIER)
        case Role.REFUSED:
            reason = Refusal.LOST_LOCK if has_lost_lock else Refusal.BEGAN_EARLIER
            is_late_write = caller is Caller.OUTSIDE and action is Action.WRITE
            return reason if is_late_write else _decide_separate(caller, action, reason)


def _decide_idle(caller: Caller, action: Action) -> Verdict:
    if caller is Caller.OUTSIDE:
        return Permission.ALLOW
    if caller in _UNJOINABLE:
        return _UNJOINABLE[caller]
    if action is Action.KEEP_CHANGES:
        return Refusal.BEGAN_EARLIER  # A change inside oncekey's transaction would have made the session join.
    return Refusal.COMMITTED_JOINED if action is Action.COMMIT else Permission.JOIN


def _decide_joined(caller: Caller, action: Action) -> Verdict:
    if action is Action.READ:
        return Permission.JOIN
    if caller is Caller.OTHER_OPERATION:
        # Fail both operations. The caller may now close the session, which would silently undo the other one's writes.
        return Refusal.SHARED
    if caller in _UNJOINABLE:
        return _UNJOINABLE[caller]
    # Accept an outside caller, because a handler can pass its session to a thread without its context.
    if action is Action.KEEP_CHANGES:
        return Refusal.UNCOMMITTED
    return Refusal.COMMITTED_JOINED if action is Action.COMMIT else Permission.JOIN


def _decide_outlived(action: Action) -> Verdict:
    match action:
        case Action.CHANGE:
            return Permission.ALLOW  # The flush is refused when it asks for the connection.
        case Action.COMMIT:
            return Refusal.COMMITTED_JOINED
        case Action.KEEP_CHANGES:
            return Refusal.UNCOMMITTED
        case _:
            return Refusal.OUTLIVED


def _decide_separate(caller: Caller, action: Action, reason: Refusal) -> Verdict:
    """Decides for a `JoiningSession` on its own connection, whose writes would commit without the key."""
    if caller is Caller.OUTSIDE:
        return Permission.ALLOW
    if caller in _UNJOINABLE:
        return _UNJOINABLE[caller]
    return Permission.ALLOW if action is Action.READ else reason
