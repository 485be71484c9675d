"""Decides an operation's outcome from what happened. It is the counterpart of the gateway's `settle`.

There are four outcomes. A response's status gives the first guess, which `settle` then corrects by the mode:

| Outcome   | The default statuses                         | A retry                                             |
|-----------|----------------------------------------------|-----------------------------------------------------|
| released  | 401 and 403                                  | executes, even if it is a different request         |
| failed    | 425, 429, and 503 with `Retry-After`         | executes, if it is the same request                 |
| unknown   | 408, 502, 504, and 503 without `Retry-After` | is refused, or runs again if the route is resumable |
| completed | all others, such as the 500 of an exception  | gets a replay                                       |

`Mode.TRANSACTIONAL` is a route that asks for it. `Mode.ATOMIC_REQUESTS` is a view under `ONCEKEY["TRANSACTIONAL"]`.

Nothing here does I/O or knows a framework. `docs/reference/retries.md` has the rules as tables.
"""

from enum import Enum
from typing import NamedTuple

from oncekey._messages import Outcome, Response
from oncekey._options import Mode, Settings


class Ending(Enum):
    """How the handler ended. The values explain an unknown outcome in the log.

    Django and transactional routes decide before other middleware sees the response. So `REPLACED` and `FAILED_LATER`
    arise only on FastAPI's at-most-once and resumable routes, and not under `commits_before_response`.
    `READ_ONLY`, `CONFLICTED` and `RENDERING_FAILED` arise only under `Mode.ATOMIC_REQUESTS`.
    """

    RETURNED = "the handler's response does not show whether it took effect"
    """Under `Mode.ATOMIC_REQUESTS`, it means that Django would have committed.

    A stream must also have come to its end, with or without its client. That is not needed if the work is done before
    the body: on a transactional route, for a file, and under `Oncekey-Outcome: completed`. A body that is
    incomplete when the record is written is left out.
    """

    RAISED = "the handler raised an exception"
    """The response was made from an exception. Under `Mode.ATOMIC_REQUESTS`, it means that Django has rolled back."""

    READ_ONLY = "the view returned without writing anything"
    """It has no `on_commit` hooks either. Finding that out takes a query, so only a 503 is checked."""

    ABORTED = "a database error undid the handler's writes"
    """The handler may have caught the error, and may not know that its writes are lost."""

    CONFLICTED = "the view had a deadlock or a serialization failure"
    """The response is from middleware, which may have called the view again in a new transaction."""

    RENDERING_FAILED = "the view returned, but its response could not be rendered"
    """Django would have committed the view's writes. The response is an error handler's."""

    NOT_STARTED = "the request was refused before its handler, and an earlier attempt may have taken effect"
    """FastAPI's validation refused the request, or Django's `login_required` did under `ONCEKEY["PATHS"]`."""

    INTERRUPTED = "the handler was cancelled, or its response did not come to an end"
    """There is no response. Or a stream raised, or was still running a minute after the client disconnected."""

    REPLACED = "middleware replaced the handler's success with an error, so it may have rolled back"
    """The client got no response, or another status than the handler's that is 400 or above."""

    FAILED_LATER = (
        "an exception after the response, such as a background task's, passed through a `yield` dependency or "
        "middleware that may then have rolled back; if nothing commits after the response, set "
        "commits_before_response=True"
    )


class Decision(NamedTuple):
    outcome: Outcome

    commits: bool = False
    """Whether the transaction of a transactional route commits the handler's writes."""

    is_conclusive: bool = False
    """Whether the response ends the operation whatever its other attempts did."""

    cause: str = ""
    """Why the outcome is unknown, as it is stored. People read `describe_cause` of it."""


_HANDLER_FAILED = Decision("unknown", cause="handler failed")


def settle(
    settings: Settings,
    response: Response | None,
    declared: Outcome | None,
    ending: Ending,
    *,
    has_progress: bool = False,
    commits_errors: bool = False,
) -> Decision:
    """Needs only the response's status and headers. `declared` is its `Oncekey-Outcome` (rules Q10 and Q11).

    A resumable operation `has_progress` if it may have committed a step or derived a key, in any attempt.
    A transaction `commits_errors` in Django, whose views rely on keeping their writes when they return a 4xx.
    """
    if response is None or ending is Ending.INTERRUPTED:
        return Decision("released") if settings.has_transaction else _HANDLER_FAILED
    if declared is not None:
        outcome = declared
    elif ending is Ending.NOT_STARTED:
        outcome = "released"
    else:
        outcome = settings.recording.classify(response.status, response.headers)
    if settings.mode is Mode.ATOMIC_REQUESTS and ending not in (Ending.RAISED, Ending.ABORTED):
        return _settle_atomic_request(response.status, outcome, declared, ending)
    if settings.has_transaction:
        return _settle_transaction(response.status, outcome, declared, ending, commits_errors)
    return _settle_lease(settings.mode, response.status, outcome, declared, ending, has_progress)


def _settle_atomic_request(status: int, outcome: Outcome, declared: Outcome | None, ending: Ending) -> Decision:
    """Django would commit whatever the status is. So only a status that asks for a retry may execute again."""
    if ending is Ending.READ_ONLY and status == 503 and declared is None:
        return Decision("released", commits=True)  # After a 502 or 504, a provider may have acted.
    if ending is Ending.CONFLICTED and status >= 500:
        return Decision("released", commits=True)  # Nobody has finished the operation. An error log still commits.
    # A 408 frees the key too, because clients would take a replayed 408 for a refusal, and move on to a new key.
    if outcome in ("failed", "released") or (status == 408 and declared is None):
        # Only the view itself can ask for a retry that repeats its writes.
        return Decision("released", commits=ending is not Ending.RENDERING_FAILED)
    return Decision("completed", commits=True)


def _settle_transaction(
    status: int, outcome: Outcome, declared: Outcome | None, ending: Ending, commits_errors: bool
) -> Decision:
    has_returned = ending is Ending.RETURNED
    if ending is Ending.ABORTED and status < 400:
        return Decision("released")  # A retry must not be told of a success whose writes are lost.
    if declared is None and status >= 500:
        return Decision("released")
    if outcome == "completed":
        keeps_writes = status < 400 or declared == "completed" or commits_errors
        return Decision("completed", commits=has_returned and keeps_writes)
    if outcome == "released" and declared is None and commits_errors:
        return Decision("released", commits=has_returned)  # A 401 may have counted a failed login.
    return Decision("released")


def _settle_lease(
    mode: Mode, status: int, outcome: Outcome, declared: Outcome | None, ending: Ending, has_progress: bool
) -> Decision:
    says_saved = status < 400 if declared is None else declared == "completed"
    if says_saved and ending in (Ending.REPLACED, Ending.FAILED_LATER):
        return _HANDLER_FAILED
    is_success = 200 <= status < 300 or status in (302, 303)
    is_conclusive = outcome == "completed" and (is_success or declared is not None)
    if mode is Mode.RESUMABLE and declared is None:
        if status >= 500 or outcome == "failed":
            outcome = "unknown"  # The operation stays open for a retry.
        elif has_progress and not is_conclusive:
            outcome = "unknown"  # A replayed error could hide a charge, and send the client to a new key.
    if outcome == "unknown":
        return Decision("unknown", cause=f"upstream status {status}" if status >= 400 else "reported by upstream")
    return Decision(outcome, is_conclusive=is_conclusive)
