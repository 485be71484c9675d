"""The FastAPI example's `POST /orders` as a resumable route, whose one step is a `once` block."""

import os
from datetime import timedelta

from fastapi import Depends, FastAPI, Request, Response

import main
import oncekey
import preloaded_app  # noqa: F401
from database import Db
from dependencies import Account, idempotency

LEASE = timedelta(seconds=int(os.environ.get("LEASE_SECONDS", "30")))

app = FastAPI(lifespan=main.lifespan)
idempotency.init_app(app)


@app.post("/orders", dependencies=[Depends(idempotency.resumable(lease=LEASE))])
async def place_order(request: Request, account_id: Account, db: Db) -> Response:
    async with oncekey.once(db, scope=account_id, key=oncekey.current_operation().id) as job:
        if not job.is_replay:
            response = await main.place_order(request, account_id, db)
            job.result = response.body.decode()
    return Response(job.result, 201, media_type="application/json")
