"""The example's payouts are never paid twice, and never both paid and refunded."""

import gzip
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from functools import partial
from io import BytesIO

import pytest
import starlette

from tests.support.harness import in_background, is_replay
from tests.support.payouts import PAYOUT_JOBS, Call, Shop

pytestmark = pytest.mark.ci

# The payouts' statuses, the wallet's net debit, and what the bank has paid.
PAID = (["paid"], 10, 10)
REFUNDED = (["refunded"], 0, 0)
RETURNED = (["returned"], 0, 0)
PAID_AND_REFUNDED = (["refunded"], 0, 10)
PAID_BUT_PENDING = (["pending"], 10, 10)

STARLETTE_VERSION = tuple(map(int, starlette.__version__.split(".")[:2]))


@pytest.fixture(scope="module", params=["django", "fastapi"])
def running_shop(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shop]:
    with Shop(request.param, tmp_path_factory.mktemp("payouts")) as shop:
        yield shop


@pytest.fixture
def shop(running_shop: Shop) -> Iterator[Shop]:
    running_shop.reset()
    yield running_shop
    print(running_shop.worker_log.read_text()[-5000:])


def test_concurrent_duplicates_pay_once_and_only_the_owner_can_poll(shop: Shop) -> None:
    requests = [in_background(shop.withdraw) for _ in range(4)]
    (location,) = {request.result().headers["Location"] for request in requests}
    assert shop.server.client.get(location).json() == {"status": "pending"}
    assert shop.finish() == PAID
    assert shop.server.client.get(location).json() == {"status": "paid"}
    assert shop.server.client.get(location, headers={"X-Wallet-Id": "2"}).status_code == 404


def test_wallet_cannot_be_overdrawn_or_credited(shop: Shop) -> None:
    assert shop.withdraw(-10).is_client_error
    assert shop.withdraw(-10, "unvalidated", "/sellers").is_server_error
    responses = shop.race("wallets", *(partial(shop.withdraw, 6000, key) for key in "abcd"))
    assert [response.status_code for response in responses] == [202, 400, 400, 400]
    assert shop.finish() == (["paid"], 6000, 6000)


def test_three_sellers_get_three_payouts_or_none(shop: Shop) -> None:
    assert shop.withdraw(4000, "too-much", "/sellers").status_code == 400
    assert shop.database.count(PAYOUT_JOBS) == 0
    assert shop.withdraw(10, "key", "/sellers").status_code == 202
    assert shop.finish() == (["paid"] * 3, 30, 30)


def test_decline_of_the_sole_call_is_refunded_and_never_sent_again(shop: Shop) -> None:
    shop.withdraw()
    shop.next_call().decline()
    assert shop.finish() == REFUNDED
    shop.duplicate_job()
    assert shop.finish() == REFUNDED


@pytest.mark.parametrize("bank_has_paid", [False, True])
def test_killed_workers_call_is_counted_and_repeated(shop: Shop, bank_has_paid: bool) -> None:
    shop.withdraw()
    call = shop.next_call()
    if bank_has_paid:
        shop.bank.pay(call)
    shop.kill_worker()
    call.time_out()
    shop.start_worker()
    shop.next_call().decline()
    assert shop.finish() == PAID


@pytest.mark.parametrize("declined", [0, 1])
def test_decline_is_not_refunded_while_an_overlapping_call_can_pay(shop: Shop, declined: int) -> None:
    shop.withdraw()
    calls = [shop.next_call()]
    shop.duplicate_job()
    calls.append(shop.next_call())
    calls.pop(declined).decline()
    calls.append(shop.next_call())  # The declined job has ended, and this is its retry.
    for call in calls:
        shop.bank.pay(call).confirm()
    assert shop.finish() == PAID
    assert f"{calls[0].key} was both paid and refunded" not in shop.worker_log.read_text()


@pytest.mark.parametrize(("counts_calls", "result"), [(True, PAID_BUT_PENDING), (False, PAID_AND_REFUNDED)])
def test_decline_after_a_lost_response_is_not_refunded(shop: Shop, counts_calls: bool, result: object) -> None:
    with nullcontext() if counts_calls else shop.mistake("(calls=1)", "()"):
        shop.withdraw()
        shop.bank.pay(shop.next_call()).time_out()
        retry = shop.next_call()
        shop.pass_time("23 hours")
        retry.decline()
        assert shop.finish() == result


@pytest.mark.parametrize(("stops", "result"), [(True, PAID_BUT_PENDING), (False, (["paid"], 10, 20))])
def test_job_stops_before_the_bank_forgets_its_key(shop: Shop, stops: bool, result: object) -> None:
    with nullcontext() if stops else shop.mistake("hours=23", "hours=25"):
        shop.withdraw()
        call = shop.bank.pay(shop.next_call())
        shop.pass_time("24 hours")
        shop.bank.keys.clear()
        call.time_out()
        assert shop.finish() == result


def test_key_that_is_reused_after_ttl_gets_a_payout_with_its_own_debit(shop: Shop) -> None:
    shop.withdraw()
    shop.database.pass_time("key", "49 hours")
    if shop.withdraw().status_code == 503:  # A sweep had the expired record locked.
        shop.withdraw()
    assert shop.finish() == (["paid"] * 2, 20, 20)


def forms_with_two_charsets() -> list[tuple[dict[str, str], bytes]]:
    """In UTF-7, the name of the last field is `cents`."""
    part = b'--B\r\nContent-Disposition: form-data; name="%s"\r\n\r\n%s\r\n'
    body = part % (b"iban", b"DE1") + part % (b"cents", b"10") + part % (b"+AGM-ents", b"9000") + b"--B--"
    return [({"Content-Type": f"multipart/form-data; boundary=B; charset=utf-{bits}"}, body) for bits in (8, 7)]


def plain_and_gzipped_form() -> list[tuple[dict[str, str], bytes]]:
    """Neither framework decompresses a form, so both find their fields in the gzip header's file name."""
    headers, body, archive = {"Content-Type": "application/x-www-form-urlencoded"}, b"iban=DE1&cents=10", BytesIO()
    with gzip.GzipFile("&iban=DE1&cents=9000&", "wb", fileobj=archive, mtime=0) as file:
        file.write(body)
    return [(headers, body), (headers | {"Content-Encoding": "gzip"}, archive.getvalue())]


@pytest.mark.parametrize("forms", [forms_with_two_charsets(), plain_and_gzipped_form()], ids=["utf-7", "gzip"])
def test_retry_that_parses_differently_is_only_a_replay(shop: Shop, forms: list[tuple[dict[str, str], bytes]]) -> None:
    def post(key: str, headers: dict[str, str], body: bytes) -> bool:
        response = shop.server.client.post("/form", headers=headers | {"Idempotency-Key": key}, content=body)
        return is_replay(response.raise_for_status())

    if not shop.is_django and forms == forms_with_two_charsets() and STARLETTE_VERSION >= (1, 11):
        pytest.skip("this Starlette ignores a form's charset, so both requests parse alike")
    assert [post("key", *form) for form in forms] == [False, True]
    assert shop.finish() == PAID
    post("control", *forms[1])  # With a key of its own, the retry really asks for 9,000.
    assert shop.finish() == (["paid"] * 2, 9010, 9010)


@pytest.mark.parametrize(("was_paid", "result"), [(True, PAID), (False, REFUNDED)])
def test_operator_is_alerted_and_settles_a_payout_once_after_waiting(
    shop: Shop, was_paid: bool, result: object
) -> None:
    def alerts() -> int:
        shop.server.client.post("/report").raise_for_status()
        return shop.server.log().count(f"payout {payout_id} is still pending")

    payout_id = shop.withdraw().json()["id"]
    call = shop.next_call()
    if was_paid:
        shop.bank.pay(call)
    assert alerts() == 0
    shop.pass_time("23 hours")
    call.time_out()
    assert (shop.next_call(), alerts(), shop.settle(payout_id, was_paid=was_paid)) == (None, 1, False)
    shop.pass_time("1 hour")
    operators = [in_background(shop.settle, payout_id, was_paid=was_paid) for _ in range(2)]
    assert sorted(operator.result() for operator in operators) == [False, True]
    assert (shop.finish(), alerts()) == (result, 1)


def test_job_logs_an_error_if_the_operator_has_not_waited_for_its_last_call(shop: Shop) -> None:
    payout_id = shop.withdraw().json()["id"]
    call = shop.next_call()
    shop.pass_time("24 hours")
    assert shop.settle(payout_id, was_paid=False)
    shop.bank.pay(call).confirm()
    assert shop.finish() == PAID_AND_REFUNDED
    assert f"payout {payout_id} was both paid and refunded" in shop.worker_log.read_text()


@pytest.mark.parametrize("refunder", ["job", "operator", "webhook"])
def test_wallet_that_was_closed_after_the_withdrawal_is_credited(shop: Shop, refunder: str) -> None:
    payout_id = shop.withdraw().json()["id"]
    call = shop.next_call()
    shop.execute("UPDATE customers SET is_closed = true")
    assert shop.withdraw(key="closed").status_code == 400
    if refunder == "job":
        call.decline()
    elif refunder == "operator":
        shop.pass_time("24 hours")
        call.time_out()
        assert shop.settle(payout_id, was_paid=False)
    else:
        shop.bank.fail(shop.bank.pay(call)).confirm()
        shop.report_failure(call)
    assert shop.finish() == (RETURNED if refunder == "webhook" else REFUNDED)


def assert_returned_without_an_alarm(shop: Shop, call: Call) -> None:
    assert shop.finish() == RETURNED
    assert f"{call.key} was both paid and refunded" not in shop.worker_log.read_text()


def test_late_failure_is_credited_once_however_often_it_is_reported(shop: Shop) -> None:
    shop.withdraw()
    call = shop.bank.pay(shop.next_call())
    call.confirm()
    assert shop.finish() == PAID
    report = partial(shop.report_failure, shop.bank.fail(call))
    shop.race("payouts", report, report)
    report()
    assert_returned_without_an_alarm(shop, call)


@pytest.mark.parametrize("answer", [Call.confirm, Call.decline, Call.time_out])
def test_failure_that_is_reported_before_the_calls_answer_ends_the_payout(
    shop: Shop, answer: Callable[[Call], None]
) -> None:
    shop.withdraw()
    call = shop.bank.fail(shop.bank.pay(shop.next_call()))
    shop.report_failure(call)
    shop.bank.keys.clear()  # The bank would now pay another call.
    answer(call)
    assert_returned_without_an_alarm(shop, call)


@pytest.mark.parametrize("first", ["report", "job"])
def test_failure_races_with_a_retried_job(shop: Shop, first: str) -> None:
    shop.withdraw()
    shop.bank.fail(shop.bank.pay(shop.next_call())).time_out()
    retry = shop.bank.pay(shop.next_call())  # The bank remembers the key, and repeats its first answer.
    actions = {"report": partial(shop.report_failure, retry), "job": retry.confirm}
    shop.race("payouts", actions.pop(first), *actions.values())
    assert_returned_without_an_alarm(shop, retry)


@pytest.mark.parametrize("was_paid", [True, False], ids=["asked before the failure", "asked after the failure"])
@pytest.mark.parametrize("first", ["report", "operator"])
def test_failure_races_with_an_operator(shop: Shop, first: str, was_paid: bool) -> None:
    payout_id = shop.withdraw().json()["id"]
    call = shop.bank.fail(shop.bank.pay(shop.next_call()))
    shop.pass_time("24 hours")
    settle = partial(shop.settle, payout_id, was_paid=was_paid)
    actions = {"report": partial(shop.report_failure, call), "operator": settle}
    results = shop.race("payouts", actions.pop(first), *actions.values())
    assert results == ([True, None] if first == "operator" else [None, False])
    call.confirm()
    assert_returned_without_an_alarm(shop, call)


@pytest.mark.parametrize(("was_paid", "result"), [(False, REFUNDED), (True, (["paid"], 10, 0))])
def test_operator_must_count_a_failed_transfer_as_unpaid_if_its_report_is_lost(
    shop: Shop, was_paid: bool, result: object
) -> None:
    payout_id = shop.withdraw().json()["id"]
    call = shop.bank.fail(shop.bank.pay(shop.next_call()))
    shop.pass_time("24 hours")
    call.time_out()
    assert shop.settle(payout_id, was_paid=was_paid)
    assert shop.finish() == result
    shop.report_failure(call)  # Someone finds the failure on a statement.
    assert shop.finish() == RETURNED
