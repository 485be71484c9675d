"""Places an order with the `post` of a retry library's example."""


def create_order(base_url, key, amount):
    response = post(f"{base_url}/orders", key, {"amount": amount})
    if response.status_code != 200:
        raise RuntimeError(f"status code {response.status_code}")
    return response.json()["id"]
