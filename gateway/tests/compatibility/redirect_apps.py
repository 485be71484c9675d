"""APIs on FastAPI and Django that redirect in every way that redirects.rs lists.

Each framework adds its own redirect for a missing slash, and Django also the one to HTTPS.
"""

import os
from pathlib import Path

LOG = Path(os.environ["STATE"]) / "executions"
PORT, TLS_PORT = os.environ["PROXY_PORT"], os.environ["PROXY_TLS_PORT"]

# The status and location of the redirects that precede any work, and of those that follow it.
MOVED = {
    "/moved-301": (301, "/orders"),
    "/moved-307": (307, "/orders"),
    "/moved-308": (308, "/orders"),
    "/moved-twice": (308, "/slash"),
    "/v1//orders": (308, "/v1/orders"),
    "/prefixed": (307, "/api/prefixed/"),
}
AFTER_WORK = {
    "/bank-307": (307, f"https://localhost:{TLS_PORT}/bank"),
    "/bank-308": (308, f"https://localhost:{TLS_PORT}/bank"),
    "/own-page": (307, f"http://127.0.0.1:{PORT}/own-page"),
    "/with-receipt": (307, "/receipt"),
}
OTHERS = ["/orders", "/v1/orders", "/slash/", "/prefixed/", "/https", "/hidden-https", "/www", "/receipt"]
PATHS = [*MOVED, *AFTER_WORK, *OTHERS]


def respond(method, path, headers):
    """Returns the status and the location of the response."""
    if method != "POST":
        return 405, None
    if path in MOVED:
        return MOVED[path]
    if path.endswith("https") and headers["X-Scheme"] != "https":
        return 307, f"https://127.0.0.1:{TLS_PORT}{path}"
    if path == "/www" and not headers["Host"].startswith("localhost"):
        return 307, f"http://localhost:{PORT}/www"
    if path != "/receipt":
        with LOG.open("a") as log:
            log.write(f"{headers['Idempotency-Key']}\n")
    return AFTER_WORK.get(path, (201, None))


def fastapi_app():
    from fastapi import FastAPI, Request, Response

    async def handle(request: Request):
        await request.body()
        status, location = respond(request.method, request.url.path, request.headers)
        return Response(status_code=status, headers={"Location": location} if location else None)

    app = FastAPI()
    app.get("/health")(lambda: {})
    for path in PATHS:
        app.api_route(path, methods=["GET", "POST"])(handle)
    return app


urlpatterns = []


def django_app():
    from django.conf import settings
    from django.core.wsgi import get_wsgi_application
    from django.http import HttpResponse
    from django.urls import path

    def handle(request):
        request.read()
        status, location = respond(request.method, request.path, request.headers)
        return HttpResponse(status=status, headers={"Location": location} if location else None)

    settings.configure(
        ROOT_URLCONF=__name__,
        ALLOWED_HOSTS=["*"],
        MIDDLEWARE=["django.middleware.security.SecurityMiddleware", "django.middleware.common.CommonMiddleware"],
        SECURE_SSL_REDIRECT=True,
        SECURE_SSL_HOST=f"127.0.0.1:{TLS_PORT}",
        SECURE_REDIRECT_EXEMPT=["^(?!.*https$)"],
        SECURE_PROXY_SSL_HEADER=("HTTP_X_SCHEME", "https"),
    )
    urlpatterns.extend(path(route[1:], handle) for route in PATHS)
    urlpatterns.append(path("health", lambda request: HttpResponse()))
    return get_wsgi_application()
