"""The caller's account, and the idempotency keys that belong to it."""

import os
from datetime import timedelta
from typing import Annotated

from fastapi import Depends, Header

from database import engine
from oncekey.fastapi import Idempotency

TTL = timedelta(hours=float(os.environ.get("IDEMPOTENCY_TTL_HOURS", "48")))


async def current_account(x_account_id: Annotated[str, Header()] = "") -> str:
    """A real API would take the account from a session or a token. oncekey rejects an empty one."""
    return x_account_id


Account = Annotated[str, Depends(current_account)]

idempotency = Idempotency(engine, scope=current_account, ttl=TTL)
