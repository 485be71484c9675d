"""A cookie that identifies a browser, whether or not its user is signed in."""

import hashlib
import re
import secrets
from datetime import timedelta
from typing import Any

from django.conf import settings
from django.http import HttpResponseBase
from django.utils.cache import patch_cache_control, patch_vary_headers
from django.utils.deprecation import MiddlewareMixin

_COOKIE = "oncekey-visitor"
_ID_LENGTH = 32
_ID = re.compile(f"[0-9a-f]{{{_ID_LENGTH}}}")


def visitor_id(request: Any) -> str | None:
    """A browser that has only a session gets an ID from that. So its ID stays the same when the cookie arrives."""
    cookie: str = request.COOKIES.get(_COOKIE, "")
    if _ID.fullmatch(cookie):
        return cookie
    session_cookie = request.COOKIES.get(settings.SESSION_COOKIE_NAME, "")
    if len(session_cookie) < _ID_LENGTH:
        return None  # Many browsers could have the same one.
    return hashlib.sha256(f"{_COOKIE} {session_cookie}".encode()).hexdigest()[:_ID_LENGTH]


class VisitorMiddleware(MiddlewareMixin):
    """Gives each browser the cookie `oncekey-visitor`, which the scope `visitor` reads.

    The cookie lasts for a year, and has the domain, the path and the flags of the session cookie, but is never
    `SameSite=Strict`. A response that sets it is private, so a CDN does not cache a browser's first page.
    """

    def process_request(self, request: Any) -> None:
        request.oncekey_visitor_id = visitor_id(request)  # A replay removes the session's cookie from the request.

    def process_response(self, request: Any, response: HttpResponseBase) -> HttpResponseBase:
        value = request.oncekey_visitor_id
        if value is None and request.method == "GET":
            value = secrets.token_hex(_ID_LENGTH // 2)  # After a write, a new ID would give its retry another scope.
        if value is not None and value != request.COOKIES.get(_COOKIE):
            same_site = str(settings.SESSION_COOKIE_SAMESITE).lower()
            response.set_cookie(
                _COOKIE,
                value,
                max_age=timedelta(days=365),
                domain=settings.SESSION_COOKIE_DOMAIN,
                path=settings.SESSION_COOKIE_PATH,
                secure=settings.SESSION_COOKIE_SECURE,
                # A browser that returns from its bank would not send a strict cookie, and would get a new one.
                samesite="Lax" if same_site == "strict" else settings.SESSION_COOKIE_SAMESITE,
                httponly=True,
            )
            # A shared cache would give many browsers the same cookie.
            patch_cache_control(response, private=True)
            patch_vary_headers(response, ["Cookie"])
        return response
