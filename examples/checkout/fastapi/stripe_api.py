"""The client for Stripe."""

import os

import stripe

# These defaults are those of the stand-in, provider.py.
PROVIDER_URL = os.environ.get("PROVIDER_URL", "http://127.0.0.1:12111")
API_KEY = os.environ.get("STRIPE_API_KEY", "sk_test_example")
WEBHOOK_SECRET = os.environ.get("STRIPE_WEBHOOK_SECRET", "whsec_example")

# Set a timeout, because the checkout holds a database connection and its row locks during the call.
stripe_client = stripe.StripeClient(
    API_KEY, base_addresses={"api": PROVIDER_URL}, http_client=stripe.RequestsClient(timeout=10)
)
