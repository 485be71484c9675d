"""Usage: sdks.py FUNCTION URL [ARGUMENT...]

Calls an API with one vendor's SDK and prints the result. Each function imports its own SDK, because
importing all of them takes seconds.
"""

import sys

HEADERS = {"X-Account-Id": "acc-1", "Idempotency-Key": "k"}
PROMPT = {"model": "model", "max_tokens": 10, "messages": [{"role": "user", "content": "Hello"}], "extra_headers": HEADERS}


def openai(url):
    from openai import OpenAI

    client = OpenAI(base_url=url, api_key="secret")
    return [client.chat.completions.create(**PROMPT).choices[0].message.content for _ in range(2)]


def anthropic(url):
    from anthropic import Anthropic

    client = Anthropic(base_url=url, api_key="secret")
    return [client.messages.create(**PROMPT).content[0].text for _ in range(2)]


def google_auth(url, token, token_url):
    from google.auth.transport.requests import AuthorizedSession
    from google.oauth2.credentials import Credentials

    credentials = Credentials(token, refresh_token="refresh", token_uri=token_url, client_id="id", client_secret="secret")
    return AuthorizedSession(credentials).post(f"{url}/orders", json={"amount": 1200}, headers=HEADERS).status_code


def boto3(url):
    from boto3 import Session
    from botocore.exceptions import ClientError

    client = Session("id", "secret", region_name="us-east-1").client("ecs", endpoint_url=url)
    try:
        # The SDK adds a `clientToken` by itself.
        return client.run_task(taskDefinition="orders")
    except ClientError as error:
        return error.response["ResponseMetadata"]["HTTPHeaders"]["oncekey-problem"]


print(globals()[sys.argv[1]](*sys.argv[2:]))
