"""The FastAPI example's `POST /orders` as an at-most-once route, whose handler commits."""

import os
from datetime import timedelta

from fastapi import Depends, FastAPI

import unprotected_app
from dependencies import idempotency
from main import lifespan, metrics

LEASE = timedelta(seconds=int(os.environ.get("LEASE_SECONDS", "300")))

app = FastAPI(lifespan=lifespan)
idempotency.init_app(app)
at_most_once = idempotency.at_most_once(lease=LEASE)
app.post("/orders", dependencies=[Depends(at_most_once)])(unprotected_app.place_order)
app.get("/metrics")(metrics)
