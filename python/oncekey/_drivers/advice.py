"""What oncekey tells an application that has ended its transaction."""

from oncekey._errors import TransactionError

COMMIT_ADVICE = (
    "oncekey commits this transaction together with its key, so a transactional route, `once` or a step must not end "
    "it. Replace a SQLAlchemy session's commit with `oncekey.sqlalchemy.commit_or_flush` or `acommit_or_flush`, and "
    "remove any other commit or close. Code that followed your commit will then run before the real commit, so it must "
    "not queue a task, send an email, call a provider or release a lock. Send notifications from the `then` callback "
    "of `commit_or_flush`, use locks that end with the transaction, and move payments to a job or a resumable route. "
    "If you cannot change the code, make the route at-most-once. See oncekey's documentation, docs/one-transaction.md."
)
SAVEPOINT_ADVICE = (
    "Put a savepoint around the one write that may fail: `begin_nested()` in SQLAlchemy, `atomic()` in Django, or "
    "`transaction()` in asyncpg and psycopg. Catch the exception outside that block, and do not call `rollback()`."
)
ROLLBACK_ADVICE = (
    f"{SAVEPOINT_ADVICE} To undo all writes of a route, for example for a dry run or an error with status 200, send "
    "the response header `Oncekey-Outcome: released`. See oncekey's documentation, docs/one-transaction.md"
)


def ended_by_application() -> TransactionError:
    return TransactionError(f"the transaction was ended or closed too early. {COMMIT_ADVICE} {ROLLBACK_ADVICE}")
