"""Tells from a statement's text what a rollback would undo. In doubt, the statement counts as a write."""

import re
from enum import Enum, auto

from sqlalchemy import Connection, text

from oncekey._drivers.sql_text import code_of, is_write


class Effect(Enum):
    WRITE = auto()
    LOCK = auto()
    SETTING = auto()


Effects = set[Effect | str]
"""What statements have done. A string is the name of a function that they may have called, which may write."""

_START = r"(?:\s|\(|--.*\n|/\*(?s:.*?)\*/)*+"
_SAVEPOINT_COMMAND = re.compile(
    _START + r'(SAVEPOINT|RELEASE|ROLLBACK)(?:\s+(?:WORK|TRANSACTION|TO|SAVEPOINT)\b)*\s+("[^"]+"|\w+)', re.IGNORECASE
)
_SET = re.compile(r"(?:^|;)\s*+SET\b", re.IGNORECASE)
_LOCK = re.compile(r"\bFOR\s+(?:NO\s+)?(?:KEY\s+)?(?:UPDATE|SHARE)\b|advisory_xact_lock", re.IGNORECASE)
_CALL = re.compile(r'\b(\w++)"?\s*\(')

# Only a volatile function can write. Of PostgreSQL's own, most are volatile for another reason, as `random` is.
_HAS_WRITING_FUNCTION = text("""
SELECT EXISTS (
    SELECT FROM pg_catalog.pg_proc
    WHERE proname = ANY (CAST(:names AS name[])) AND provolatile = 'v'
        AND (pronamespace <> CAST('pg_catalog' AS regnamespace) OR proname ~ '^(pg_notify|lo_|lowrite)')
)
""")


def parse_savepoint_command(statement: object) -> tuple[str | None, str]:
    """Returns `SAVEPOINT`, `RELEASE` or `ROLLBACK`, or None for any other statement, and the savepoint's name."""
    found = _SAVEPOINT_COMMAND.match(statement) if isinstance(statement, str) else None
    return (None, "") if found is None else (found[1].upper(), found[2])


def effects_of(statement: str) -> Effects:
    if is_write(statement):
        return {Effect.WRITE}
    effects: Effects = {spelling for name in _CALL.findall(statement) for spelling in (name, name.lower())}
    code = code_of(statement)
    if _LOCK.search(code):
        effects.add(Effect.LOCK)
    if _SET.search(code) or "set_config" in effects:
        effects.add(Effect.SETTING)
    return effects - {"set_config"}


def may_write(connection: Connection, effects: Effects) -> bool:
    """Returns whether `effects` has anything but functions that only read. It asks PostgreSQL about the functions."""
    names = [effect for effect in effects if isinstance(effect, str)]
    if len(names) < len(effects):
        return True
    return bool(names) and bool(connection.scalar(_HAS_WRITING_FUNCTION, {"names": names}))
