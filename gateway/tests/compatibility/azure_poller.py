"""Starts a payment, and prints what azure-core's poller makes of it. See tests/it/compatibility/pollers.rs.

Usage: python azure_poller.py URL KEY UPSTREAM_STATUS
"""

import sys

from azure.core import PipelineClient
from azure.core.exceptions import HttpResponseError
from azure.core.pipeline.policies import CustomHookPolicy, HeadersPolicy, RedirectPolicy, RequestIdPolicy
from azure.core.polling import LROPoller
from azure.core.polling.base_polling import LROBasePolling
from azure.core.rest import HttpRequest

url, key, upstream_status = sys.argv[1:]
responses = []


def log(response):
    responses.append(response)
    print(response.http_request.method, response.http_response.status_code, flush=True)


policies = [RequestIdPolicy(), HeadersPolicy({"Authorization": "Bearer ann"}), CustomHookPolicy(raw_response_hook=log)]
client = PipelineClient(url, policies=[RedirectPolicy(), *policies])
headers = {"Idempotency-Key": key, "X-Test-Gate": key, "X-Test-Status": upstream_status}
if upstream_status.startswith("3"):
    headers["X-Test-Header"] = "Location: /payments/"
client.send_request(HttpRequest("POST", f"{url}/payments", headers=headers, json={"amount": 1200}))

# Pass `path_format_arguments`, as generated SDKs do. The poller would otherwise not resolve a relative Location.
method = LROBasePolling(path_format_arguments={"endpoint": url})
poller = LROPoller(client, responses[0], lambda response: response.http_response.status_code, method)
try:
    status = poller.result()
except HttpResponseError as error:
    status = error.status_code
print("result:", poller.status(), status, flush=True)
