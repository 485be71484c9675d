"""The rules that decide an outcome, without a database or a framework."""

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest

from oncekey._messages import Response
from oncekey._modes.settle import Decision, Ending, settle
from oncekey._options import Mode, Settings
from tests.support.harness import ROOT

# A cell is an outcome. With "+", a transaction commits the handler's writes. With "!", the response ends the
# operation whichever attempt it comes from. "progress" is a resumable operation that may have committed a step
# or derived a key. "fastapi" and "django" are transactional routes, and "atomic" is Django's mode `atomic_requests`.
TABLE = """
ending            status  declared   at-most-once  resumable   progress    fastapi     django      atomic
RETURNED          201     -          completed!    completed!  completed!  completed+  completed+  completed+
RETURNED          303     -          completed!    completed!  completed!  completed+  completed+  completed+
RETURNED          307     -          completed     completed   unknown     completed+  completed+  completed+
RETURNED          402     -          completed     completed   unknown     completed   completed+  completed+
RETURNED          401     -          released      released    unknown     released    released+   released+
RETURNED          408     -          unknown       unknown     unknown     released    released    released+
RETURNED          429     -          failed        unknown     unknown     released    released    released+
RETURNED          500     -          completed     unknown     unknown     released    released    completed+
RETURNED          502     -          unknown       unknown     unknown     released    released    completed+
RETURNED          503     -          unknown       unknown     unknown     released    released    completed+
RETURNED          503     completed  completed!    completed!  completed!  completed+  completed+  completed+
RETURNED          408     completed  completed!    completed!  completed!  completed+  completed+  completed+
RETURNED          200     failed     failed        unknown     unknown     released    released    released+
RETURNED          200     released   released      released    released    released    released    released+
RAISED            303     -          completed!    completed!  completed!  released    completed   completed
RAISED            303     completed  completed!    completed!  completed!  completed   completed   completed
RAISED            404     -          completed     completed   unknown     completed   completed   completed
RAISED            403     -          released      released    unknown     released    released    released
RAISED            408     -          unknown       unknown     unknown     released    released    released
RAISED            402     completed  completed!    completed!  completed!  completed   completed   completed
RAISED            500     -          completed     unknown     unknown     released    released    released
ABORTED           201     -          -             -           -           -           -           released
ABORTED           201     completed  -             -           -           -           -           released
ABORTED           409     -          -             -           -           completed   completed   completed
ABORTED           500     -          -             -           -           released    released    released
CONFLICTED        201     -          -             -           -           -           -           completed+
CONFLICTED        500     -          -             -           -           -           -           released+
RENDERING_FAILED  500     -          -             -           -           -           -           completed+
RENDERING_FAILED  403     -          -             -           -           -           -           released
NOT_STARTED       422     -          released      released    unknown     released    released    -
NOT_STARTED       302     -          released      released    unknown     released    released    released+
INTERRUPTED       200     -          unknown       unknown     unknown     released    released    released
INTERRUPTED       -       -          unknown       unknown     unknown     released    released    released
REPLACED          201     -          unknown       unknown     unknown     -           -           -
REPLACED          404     -          completed     completed   unknown     -           -           -
FAILED_LATER      201     -          unknown       unknown     unknown     -           -           -
FAILED_LATER      402     completed  unknown       unknown     unknown     -           -           -
FAILED_LATER      409     -          completed     completed   unknown     -           -           -
"""
MODES = [
    Mode.AT_MOST_ONCE,
    Mode.RESUMABLE,
    Mode.RESUMABLE,
    Mode.TRANSACTIONAL,
    Mode.TRANSACTIONAL,
    Mode.ATOMIC_REQUESTS,
]
HEAD, *ROWS = (line.split() for line in TABLE.strip().splitlines())


@pytest.mark.parametrize("row", ROWS, ids=lambda row: " ".join(row[:3]))
def test_outcome_follows_from_the_mode_the_response_and_the_ending(row: list[str]) -> None:
    ending, status, declared, *cells = row
    response = None if status == "-" else Response(int(status), [], b"")
    for column, mode, expected in zip(HEAD[3:], MODES, cells, strict=True):
        if expected != "-":
            header = None if declared == "-" else declared
            settings = replace(Settings(), mode=mode)
            context = {"has_progress": column == "progress", "commits_errors": column in ("django", "atomic")}
            decision = settle(settings, response, header, Ending[ending], **context)
            assert decision.outcome + "+" * decision.commits + "!" * decision.is_conclusive == expected, column


@pytest.mark.parametrize("ending", [Ending.RETURNED, Ending.RAISED, Ending.NOT_STARTED])
@pytest.mark.parametrize(("declared", "outcome"), [("released", "unknown"), ("completed", "completed")])
def test_attempt_cannot_release_work_that_it_has_not_seen(ending: Ending, declared: Any, outcome: str) -> None:
    settings, response = replace(Settings(), mode=Mode.RESUMABLE), Response(409, [], b"")
    assert settle(settings, response, declared, ending, has_progress=True, has_unseen_progress=True).outcome == outcome


@pytest.mark.parametrize(
    ("application", "route", "outcome"),
    [
        ({"unknown_status": [500]}, {"retry_status": [500]}, "failed"),
        ({"retry_status": ["5xx"]}, {"release_status": [500]}, "released"),
        ({"release_status": [500]}, {"unknown_status": [500]}, "unknown"),
        ({"unknown_status": [500]}, {"retry_status": [429]}, "unknown"),
        ({}, {"unknown_status": [500], "retry_status": [500]}, "unknown"),
    ],
)
def test_routes_status_list_wins_over_the_applications(application: dict, route: dict, outcome: str) -> None:
    settings = Settings().update(application).for_route(route, Mode.AT_MOST_ONCE)
    assert settle(settings, Response(500, [], b""), None, Ending.RETURNED).outcome == outcome


REFERENCE = ROOT / "docs/reference/retries.md"
SAFE_TO_REPEAT = "Transactional or resumable"
COLUMNS = {
    "At-most-once": Mode.AT_MOST_ONCE,
    "Resumable": Mode.RESUMABLE,
    "Transactional": Mode.TRANSACTIONAL,
    "Transactional, FastAPI": Mode.TRANSACTIONAL,
    "Transactional, FastAPI and Rust": Mode.TRANSACTIONAL,
    "Transactional, Django": Mode.TRANSACTIONAL,
    "`atomic_requests` mode": Mode.ATOMIC_REQUESTS,
}
# The statuses that stand for each phrase in the first table. Note 2 says that a 501 counts as a 500.
STATUSES = {
    "2xx": [200, 201, 204],
    "3xx": [301, 302, 303, 307],
    "most 4xx": [400, 402, 404, 409, 422],
    "500": [500, 501],
    "503 with `Retry-After`": [503],
    "another 503": [503],
}
# The facts that stand for each phrase in the table about transient errors.
WRITES = {
    "without writes": [{"has_writes": False}],
    "with writes in the transaction": [{"has_writes": True}],
    "with only writes elsewhere": [{"has_writes": False, "has_written_elsewhere": True}],
    "with writes elsewhere": [{"has_writes": each, "has_written_elsewhere": True} for each in (False, True)],
}
# The returned statuses whose writes commit although a retry runs. "Which writes commit" has them in bold.
REPEATS_WRITES = {
    "Transactional, Django": {401, 403, 415},
    "`atomic_requests` mode": {401, 403, 408, 415, 425, 429, 503},
}


def documented(heading: str) -> list[tuple[str, str, str]]:
    """Returns the row's label, the column's name and the text of each cell in a table of the reference."""
    section = REFERENCE.read_text().split(f"# {heading}\n")[1].split("\n## ")[0]
    head, *rows = (line.strip("| ").split(" | ") for line in section.splitlines() if line.startswith("| "))
    return [(row[0], name, text) for row in rows for name, text in zip(head[1:], row[1:], strict=True)]


def decide(column: str, response: Response | None, ending: Ending, declared: Any = None, **facts: bool) -> Decision:
    """Settles a response in the mode that a column names."""
    settings = replace(Settings(), mode=COLUMNS[column])
    return settle(settings, response, declared, ending, commits_errors="FastAPI" not in column, **facts)


def response_for(label: str, status: int) -> Response:
    return Response(status, [(b"retry-after", b"1")] if "Retry-After" in label else [], b"")


def endings(label: str) -> Iterator[tuple[Response | None, Ending]]:
    """Yields each way for a handler to end that a row of the first table names."""
    for phrase in re.split(", (?:or )?", label):
        if phrase == "a crash":
            yield None, Ending.INTERRUPTED
        elif phrase == "an unhandled exception":
            yield response_for(phrase, 500), Ending.RAISED
        else:
            for status in STATUSES.get(phrase) or [int(phrase)]:
                yield response_for(phrase, status), Ending.RETURNED
                if status >= 400:
                    yield response_for(phrase, status), Ending.RAISED  # Note 1


def decisions(label: str, column: str, **facts: bool) -> list[Decision]:
    """Settles each status or value of `Oncekey-Outcome` that a row of the other tables names."""
    ending = Ending.RAISED if label.startswith("Raises") else Ending.RETURNED
    cases = [(int(status), None) for status in re.findall(r"\d{3}", label.replace("2xx", "200 201 204"))]
    cases += [(200, declared) for declared in re.findall(r"`([a-z]+)`", label)]
    cases += [(status, "completed") for status in (402, 403, 500) if "Oncekey-Outcome: completed" in label]
    return [decide(column, response_for(label, status), ending, declared, **facts) for status, declared in cases]


def retry_result(decision: Decision, column: str) -> str:
    if decision.outcome == "completed":
        return "Replay"
    if decision.outcome == "unknown" and column != "Resumable":
        return "Blocked"
    return "Runs, and the writes repeat" if decision.commits else "Runs"


def apply_notes(text: str, column: str, response: Response | None, ending: Ending, has_progress: bool) -> str:
    """Returns what a retry gets, given a cell of the first table and the exceptions that the reference lists."""
    if response is None:
        return text
    status, has_returned = response.status, ending is Ending.RETURNED
    if column == "Resumable" and has_progress and status >= 300 and status not in (302, 303):
        return "Runs"  # Note 3
    if column == "`atomic_requests` mode" and has_returned and status >= 500 and not response.headers:
        return "Replay"  # Note 5
    if text == "Runs" and has_returned and status in REPEATS_WRITES.get(column, ()):
        return "Runs, and the writes repeat"
    return text


@pytest.mark.parametrize("has_progress", [False, True])
@pytest.mark.parametrize("column", [column for column in COLUMNS if column != "Transactional"])
def test_reference_says_what_a_retry_gets(column: str, has_progress: bool) -> None:
    wanted = column if column == "At-most-once" else SAFE_TO_REPEAT
    cells = [(label, text) for label, name, text in documented("What a retry gets") if name == wanted]
    assert len(cells) == 4
    for label, text in cells:
        for response, ending in endings(label):
            found = retry_result(decide(column, response, ending, has_progress=has_progress), column)
            assert found == apply_notes(text, column, response, ending, has_progress), (response, ending)


def test_reference_says_what_follows_a_declared_outcome() -> None:
    cells = documented("Override the status")
    assert {COLUMNS[column] for _, column, _ in cells} == set(COLUMNS.values())
    for label, column, text in cells:
        if text == "An error":
            continue  # The execution raises it before it asks `settle`.
        for has_progress in (False, True):
            found = decisions(label, column, has_progress=has_progress)
            assert {retry_result(each, column) for each in found} == {text}, (label, column)


def test_reference_says_what_follows_a_transient_error() -> None:
    cells = documented("After a transient database error")
    assert cells
    for label, column, text in cells:
        for phrase in [phrase for phrase in WRITES if phrase in label] or WRITES:
            for facts in WRITES[phrase]:
                found = decisions(label, column, had_transient_error=True, **facts)
                results = {"Replay" if each.outcome == "completed" else "Runs" for each in found}
                assert results == {text}, (label, column, facts)


def test_reference_says_what_follows_a_busy_resource() -> None:
    cells = documented("A busy resource")
    assert {COLUMNS[column] for _, column, _ in cells} == set(COLUMNS.values())
    for label, column, text in cells:
        for phrase in [phrase for phrase in WRITES if phrase in label] or WRITES:
            for facts in WRITES[phrase]:
                found = decisions(f"{label}, with `Retry-After`", column, **facts)
                results = {"Replay" if each.outcome == "completed" else "Runs" for each in found}
                assert results == {text}, (label, column, facts)


@pytest.mark.parametrize(("status", "outcome"), [(409, "completed"), (500, "completed"), (503, "released")])
def test_only_a_503_is_transient_without_a_database_error(status: int, outcome: str) -> None:
    decision = decide("`atomic_requests` mode", Response(status, [], b""), Ending.RETURNED, has_writes=False)
    assert (decision.outcome, decision.commits) == (outcome, True)


def test_transient_error_does_not_free_the_claim_of_a_gateway() -> None:
    settings, response = replace(Settings(), mode=Mode.TRANSACTIONAL, gateway=True), response_for("Retry-After", 409)
    assert settle(settings, response, None, Ending.RAISED, had_transient_error=True).outcome == "completed"


def test_reference_says_which_writes_commit() -> None:
    cells = documented("Which writes commit")
    assert cells
    for label, column, text in cells:
        results = {
            "Roll back" if not each.commits else "Commit once" if each.outcome == "completed" else "Commit, and repeat"
            for each in decisions(label, column)
        }
        assert results == {text.strip("*")}, (label, column)
