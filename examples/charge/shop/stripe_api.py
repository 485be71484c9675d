"""The client for Stripe."""

import os

import stripe

# These defaults are those of the stand-in, examples/fastapi/provider.py.
PROVIDER_URL = os.environ.get("PROVIDER_URL", "http://127.0.0.1:12111")
API_KEY = os.environ.get("STRIPE_API_KEY", "sk_test_example")
WEBHOOK_SECRET = os.environ.get("STRIPE_WEBHOOK_SECRET", "whsec_example")

# A call must end within `IDLE_TIMEOUT` in payments.py, including the SDK's own retries.
stripe_client = stripe.StripeClient(
    API_KEY, base_addresses={"api": PROVIDER_URL}, http_client=stripe.RequestsClient(timeout=20), max_network_retries=0
)
