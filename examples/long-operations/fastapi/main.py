"""The API, which accepts a report and later returns it."""

from typing import Annotated
from uuid import UUID, uuid4

from fastapi import Depends, FastAPI, Header, HTTPException, Response
from pydantic import BaseModel, Field

from database import Db, Report, engine, get_session
from oncekey.fastapi import Idempotency
from tasks import run_report


class NewReport(BaseModel):
    topic: str = Field(min_length=1)


class ReportState(BaseModel):
    id: UUID
    status: str
    content: str | None


async def current_account(x_account_id: Annotated[str, Header(min_length=1)]) -> str:
    """Trusts the `X-Account-Id` header. A real API would use a session or a token."""
    return x_account_id


Account = Annotated[str, Depends(current_account)]

# The API does not open procrastinate's pool. So a job that is deferred without `connection=` raises an error,
# instead of committing by itself.
app = FastAPI(title="Reports")
idempotency = Idempotency(engine, scope=current_account)
idempotency.init_app(app)
transactional = Depends(idempotency.transactional(get_session))


@app.post("/reports", status_code=202, response_model=ReportState, dependencies=[transactional])
async def create_report(new: NewReport, account_id: Account, db: Db, response: Response) -> Report:
    report = Report(id=uuid4(), account_id=account_id, topic=new.topic)
    db.add(report)
    await db.flush()

    # On the session's own connection, the job commits together with the row and the key.
    connection = await db.connection()
    raw = await connection.get_raw_connection()
    await run_report.configure(connection=raw.driver_connection).defer_async(report_id=str(report.id))

    response.headers["Location"] = f"/reports/{report.id}"
    return report


@app.get("/reports/{report_id}", response_model=ReportState)
async def find_report(report_id: UUID, account_id: Account, db: Db) -> Report:
    report = await db.get(Report, report_id)
    if report is None or report.account_id != account_id:
        raise HTTPException(404, "no such report")
    return report
