"""The host name is part of a request (protocol rule F1)."""

from tests.support.harness import Database, Route, Server, in_background, is_replay, problem, unique

# The fingerprints that format version 1 has for the key `old` and the step `insert order`, whatever the host name.
FINGERPRINTS = {
    "/at-most-once": "75f8c2cf0d5b0795caf5728a24924fa329e75196138ddc8dced24da20b640200",
    "/transactional": "4c90fe3f89b7900359bf2333feaa0e3d9ddfa404b746483faedc10335c8f4782",
}


def test_key_of_one_host_name_is_refused_at_another(route: Route) -> None:
    key = unique()
    first = route.post(key, "insert order", host="a.example")
    for headers in [{"host": "b.example"}, {"host": "a.example", "x_forwarded_host": "b.example"}, {}]:
        refusal = route.post(key, "insert order", **headers)
        assert problem(refusal) == (409, "key-reused")
        assert "another host name" in refusal.text
        assert "new key" not in refusal.text
    retry = route.post(key, "insert order", host="A.example.:443")
    assert (is_replay(retry), retry.content) == (True, first.content)
    assert "another host name" not in route.post(key, "insert other", host="a.example").text
    assert route.database.entries(key) == ["order"]


def test_duplicate_at_another_host_name_does_not_get_the_running_request_s_response(route: Route) -> None:
    key = unique()
    with route.database.gate() as wait_for_handler:
        first = in_background(route.post, key, "wait, insert order", host="a.example")
        wait_for_handler()
        other, same = (in_background(route.post, key, "wait, insert order", host=f"{name}.example") for name in "ba")
    assert problem(other.result()) == (409, "key-reused")
    assert same.result().content == first.result().content


def test_record_without_a_host_name_replays_at_any(route: Route) -> None:
    account = unique()
    claim = "SELECT oncekey.complete(claim, 201, '{}', 'order') FROM oncekey.claim(%s, 'old', %s)"
    route.database.execute(claim, account, bytes.fromhex(FINGERPRINTS[route.path]))
    for host in ("a.example", "b.example", None):
        assert route.post("old", "insert order", host=host, x_account=account).content == b"order"


def test_request_without_a_host_name_has_the_plain_recipe(route: Route) -> None:
    account = unique()
    route.post("old", "insert order", host="localhost:8000", x_account=account)
    stored = "SELECT recipe, encode(fingerprint, 'hex') FROM oncekey.idempotency_keys WHERE scope = %s"
    assert route.database.execute(stored, account) == [("v3", FINGERPRINTS[route.path])]


def test_option_lets_an_api_have_two_names_also_for_earlier_records(kind: str) -> None:
    database = Database.create()
    with Server.start(database, kind) as server:
        server.post("/transactional", "earlier", "insert order", host="orders")
    with Server.start(database, kind, fingerprint_host=False) as server:
        server.post("/transactional", "later", "insert order", host="orders")
        for key in ("earlier", "later"):
            assert is_replay(server.post("/transactional", key, "insert order", host="orders.default.svc"))
