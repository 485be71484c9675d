"""Decides what a session may do, from its role (`state.py`), its caller (`callers.py`) and the action.

The first row that matches applies. *Refuse* raises `TransactionError`, and *Fail* is a refusal in `FATAL`. The classes
below define the other terms. `access.py` acts on the decision, and `tests/sqlalchemy/test_rules.py` checks this table.

| Role             | Caller                   | Read   | Change | Write  | Commit | Commit or flush | Keep changes |
|------------------|--------------------------|--------|--------|--------|--------|-----------------|--------------|
| Any              | Abandoned                | Refuse | Refuse | Refuse | Refuse | Refuse          | Refuse       |
| Plain            | Leftover of its route    | Allow  | Allow  | Allow  | Allow  | Refuse          | Allow        |
| Plain            | Any                      | Allow  | Allow  | Allow  | Allow  | Allow           | Allow        |
| Own              | Any                      | Join   | Join   | Join   | Fail   | Join            | Join         |
| Outlived         | Any                      | Refuse | Allow  | Refuse | Fail   | Refuse          | Fail         |
| Joined           | Leftover or other driver | Join   | Refuse | Refuse | Refuse | Refuse          | Refuse       |
| Any              | Leftover or other driver | Refuse | Refuse | Refuse | Refuse | Refuse          | Refuse       |
| Refused          | Outside                  | Allow  | Allow  | Fail   | Allow  | Allow           | Allow        |
| Idle or early    | Outside                  | Allow  | Allow  | Allow  | Allow  | Allow           | Allow        |
| Early or refused | Any                      | Allow  | Fail   | Fail   | Fail   | Fail            | Fail         |
| Joined           | Other operation          | Join   | Fail   | Fail   | Fail   | Fail            | Fail         |
| Idle or joined   | Any                      | Join   | Join   | Join   | Fail   | Join            | Fail         |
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

    A plain session has this caller only if it was a route's own, in the cases that `commit_or_flush` lists under
    "Raises". Any other plain session counts as used from `OUTSIDE`, so it commits even in such a task or thread.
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
    """Leave changes unflushed until the end of the session's operation, or of the route in which it has connected."""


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
"""The refusals that also fail the open operations that are involved, even if the application catches the error."""

SEPARATE = (Role.EARLY, Role.REFUSED)
"""The roles of a `JoiningSession` on its own connection, whose writes would commit without the key."""

# The callers for which a `JoiningSession` has no transaction to join, although it must not commit alone either.
_UNJOINABLE = {Caller.LEFTOVER: Refusal.ROLLED_BACK, Caller.OTHER_DRIVER: Refusal.OTHER_DRIVER}

# The verdicts for an outlived session that differ from `Refusal.OUTLIVED`.
_OUTLIVED: dict[Action, Verdict] = {
    Action.CHANGE: Permission.ALLOW,  # The flush is refused when it asks for the connection.
    Action.COMMIT: Refusal.COMMITTED_JOINED,
    Action.KEEP_CHANGES: Refusal.UNCOMMITTED,
}


def decide(role: Role, caller: Caller, action: Action, *, has_lost_lock: bool = False) -> Verdict:
    """Returns whether the action is allowed, joins oncekey's transaction, or is refused.

    `has_lost_lock` only chooses the message for a session whose role is `REFUSED`.
    """
    if caller is Caller.ABANDONED:
        # Refuse even a read. Nobody would end its transaction, so its row locks would stay held.
        return Refusal.PARTIAL_COMMIT if action is Action.COMMIT_OR_FLUSH else Refusal.ABANDONED
    if role is Role.PLAIN:
        is_partial = caller is Caller.LEFTOVER and action is Action.COMMIT_OR_FLUSH
        return Refusal.PARTIAL_COMMIT if is_partial else Permission.ALLOW
    if role is Role.OWN:
        return Refusal.COMMITTED_OWN if action is Action.COMMIT else Permission.JOIN
    if role is Role.OUTLIVED:
        return _OUTLIVED.get(action, Refusal.OUTLIVED)
    if role is Role.JOINED and action is Action.READ:
        return Permission.JOIN
    if caller in _UNJOINABLE:
        return _UNJOINABLE[caller]
    if role in SEPARATE:
        is_lost_lock = role is Role.REFUSED and has_lost_lock
        return _decide_separate(role, caller, action, Refusal.LOST_LOCK if is_lost_lock else Refusal.BEGAN_EARLIER)
    return _decide_idle_or_joined(role, caller, action)


def _decide_separate(role: Role, caller: Caller, action: Action, reason: Refusal) -> Verdict:
    if caller is Caller.OUTSIDE:
        return reason if role is Role.REFUSED and action is Action.WRITE else Permission.ALLOW
    return Permission.ALLOW if action is Action.READ else reason


def _decide_idle_or_joined(role: Role, caller: Caller, action: Action) -> Verdict:
    # Keep a joined session in its transaction, because a handler can pass it to a thread without its context.
    if role is Role.IDLE and caller is Caller.OUTSIDE:
        return Permission.ALLOW
    if role is Role.JOINED and caller is Caller.OTHER_OPERATION:
        # Fail both operations. The caller may now close the session, which would silently undo the other one's writes.
        return Refusal.SHARED
    if action is Action.KEEP_CHANGES:
        # An idle session's changes are older than oncekey's transaction, in which they would have made it join.
        return Refusal.BEGAN_EARLIER if role is Role.IDLE else Refusal.UNCOMMITTED
    return Refusal.COMMITTED_JOINED if action is Action.COMMIT else Permission.JOIN
