"""Places an order with the client guide's `send_once`. Any outcome but a success becomes an error."""

import requests


def create_order(base_url, token, key, amount, timeout=None, patience=None):
    limits = {"timeout": timeout, "patience": patience} if timeout else {}
    headers = {"Authorization": f"Bearer {token}"}
    request = requests.Request("POST", f"{base_url}/orders", headers=headers, json={"amount": amount})
    with requests.Session() as session:
        outcome, reason, response = send_once(session, request, key, **limits)
    if outcome != "success":
        raise RuntimeError(f"<{outcome}> {reason}; body: {'' if response is None else response.text}")
    return str(response.json().get("id", "not stored"))
