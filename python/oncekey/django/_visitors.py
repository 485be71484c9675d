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
    """Returns the browser's ID from the visitor cookie, or else one derived from the session cookie, or None.

    `VisitorMiddleware` stores a derived ID in the visitor cookie, so the ID does not change when that cookie arrives.
    """
    cookie: str = request.COOKIES.get(_COOKIE, "")
    if _ID.fullmatch(cookie):
        return cookie
    session_cookie = request.COOKIES.get(settings.SESSION_COOKIE_NAME, "")
    if len(session_cookie) < _ID_LENGTH:
        # The cookie is missing or too short to be a real session key, so many browsers could share its value.
        return None
    return hashlib.sha256(f"{_COOKIE} {session_cookie}".encode()).hexdigest()[:_ID_LENGTH]


class VisitorMiddleware(MiddlewareMixin):
    """Gives each browser the cookie `oncekey-visitor`, which the scope `visitor` reads.

    The cookie lasts for a year, and has the domain, the path and the flags of the session cookie, but is never
    `SameSite=Strict`. A response that sets the cookie gets `Cache-Control: private`, so a CDN does not cache it.
    """

    def process_request(self, request: Any) -> None:
        # Read the ID now, because a replay removes the session cookie from the request (see `discard_session`).
        request.oncekey_visitor_id = visitor_id(request)

    def process_response(self, request: Any, response: HttpResponseBase) -> HttpResponseBase:
        value = request.oncekey_visitor_id
        if value is None and request.method == "GET":
            # Create an ID only on GET. A new ID in the response to a write would give that write's retry a different
            # scope.
            value = secrets.token_hex(_ID_LENGTH // 2)
        if value is not None and value != request.COOKIES.get(_COOKIE):
            same_site = str(settings.SESSION_COOKIE_SAMESITE).lower()
            response.set_cookie(
                _COOKIE,
                value,
                max_age=timedelta(days=365),
                domain=settings.SESSION_COOKIE_DOMAIN,
                path=settings.SESSION_COOKIE_PATH,
                secure=settings.SESSION_COOKIE_SECURE,
                # Relax Strict to Lax. A browser that returns from another site, such as a bank's payment page, does not
                # send a strict cookie, and would be given a new ID.
                samesite="Lax" if same_site == "strict" else settings.SESSION_COOKIE_SAMESITE,
                httponly=True,
            )
            # Keep this response out of shared caches, which would give many browsers the same cookie.
            patch_cache_control(response, private=True)
            patch_vary_headers(response, ["Cookie"])
        return response
