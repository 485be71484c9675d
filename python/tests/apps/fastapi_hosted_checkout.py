"""The FastAPI example of a hosted checkout, with a route that names its worker."""

import os

from main import app

app.get("/pid")(lambda: os.getpid())
