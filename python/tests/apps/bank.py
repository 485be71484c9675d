"""Replaces the `bank` of the example of payouts. The test at `BANK_URL` decides what each call does."""

import os

import httpx

_client = httpx.Client(base_url=os.environ["BANK_URL"], timeout=None, trust_env=False)


class Declined(Exception):  # noqa: N818, because the example uses this name
    pass


def pay_out(iban: str, cents: int, *, idempotency_key: str, reference: str, timeout: int, retries: int) -> None:
    """Ignores `timeout`, so that a test can hold a call for as long as it needs."""
    assert retries == 0
    response = _client.post("/", json={"iban": iban, "cents": cents, "key": idempotency_key, "reference": reference})
    if response.status_code == 402:
        raise Declined
    response.raise_for_status()
