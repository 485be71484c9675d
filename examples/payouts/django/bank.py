"""Stands in for your bank's SDK. It sends no money, and only prints each call."""

import time


class Declined(Exception):  # noqa: N818
    """A definite rejection, after which this call never pays. A timeout, a 409, a 429 or a 5xx is not one."""


def pay_out(iban: str, cents: int, *, idempotency_key: str, reference: str, timeout: int, retries: int) -> None:
    """Takes five seconds, and then declines the IBAN `CLOSED` and accepts any other."""
    print(f"bank: asked to pay {cents} cents to {iban}, with the key {idempotency_key}", flush=True)
    time.sleep(5)
    if iban == "CLOSED":
        raise Declined
