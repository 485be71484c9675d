"""What a session may do, without a database: `decide` agrees with the table in protocol rule Q16."""

import re
from enum import Enum
from itertools import product, takewhile

import pytest

from oncekey._drivers.sqlalchemy.rules import FATAL, Action, Caller, Permission, Role, decide
from tests.support.docs import DOCS

ACTIONS = {
    "Read": Action.READ,
    "Add or flush": Action.CHANGE,
    "Send a write": Action.WRITE,
    "`commit`": Action.COMMIT,
    "`commit_or_flush`": Action.COMMIT_OR_FLUSH,
    "Keep changes": Action.KEEP_CHANGES,
}


def read_table() -> list[dict[str, str]]:
    text = (DOCS / "protocol.md").read_text()
    lines = takewhile(bool, text[text.index("| Role | Caller |") :].splitlines())
    head, _, *rows = (line.strip("| ").split(" | ") for line in lines)
    return [dict(zip(head, row, strict=True)) for row in rows]


ROWS = read_table()


def members(kind: type[Enum], cell: str) -> list[Enum]:
    if cell == "Any":
        return list(kind)
    return [kind[name.upper().replace(" ", "_")] for name in re.split(", | or ", cell)]


def first_row(role: Role, caller: Caller) -> dict[str, str]:
    return next(row for row in ROWS if role in members(Role, row["Role"]) and caller in members(Caller, row["Caller"]))


def describe(role: Role, caller: Caller, action: Action) -> str:
    verdict = decide(role, caller, action)
    if isinstance(verdict, Permission):
        return verdict.name.capitalize()
    return "Fail" if verdict in FATAL else "Refuse"


@pytest.mark.parametrize("caller", Caller)
@pytest.mark.parametrize("role", Role)
def test_protocol_says_what_a_session_may_do(role: Role, caller: Caller) -> None:
    row = first_row(role, caller)
    found = {column: describe(role, caller, action) for column, action in ACTIONS.items()}
    assert found == {column: row[column] for column in ACTIONS}


def test_table_has_every_action_and_no_unreachable_row() -> None:
    reached = [first_row(role, caller) for role, caller in product(Role, Caller)]
    assert [row for row in ROWS if row not in reached] == []
    assert set(ACTIONS.values()) == set(Action)
