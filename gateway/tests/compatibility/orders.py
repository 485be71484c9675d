"""The logic that the FastAPI and Django applications share. See applications.rs for the behavior."""

import os
import time
import uuid
from pathlib import Path

PATHS = ["/orders", "/v1/payment_intents", "/v3/payments"]
# Holds the execution log. A "slow" key waits until the test creates a file of that name here.
STATE = Path(os.environ["STATE"])


def create(path, headers):
    """Returns the status and the body of the response."""
    key = headers.get("Idempotency-Key") or headers["Idempotence-Key"]
    if key.startswith("redirect") and not path.endswith("/"):
        return 307, None
    with open(STATE / "executions", "a") as log:
        log.write(f"{key}\n")
    while key.startswith("slow") and not (STATE / key).exists():
        time.sleep(0.02)
    if key.startswith("invalid"):
        return 422, {"error": {"type": "invalid_request_error", "message": "422: invalid order"}}
    return 200, {"id": str(uuid.uuid4())}
