"""A cookie that identifies a browser, whether or not its user is signed in."""

import re
import secrets
from datetime import timedelta
from typing import Any

from django.conf import settings
from django.http import HttpRequest, HttpResponseBase
from django.utils.cache import patch_cache_control, patch_vary_headers
from django.utils.deprecation import MiddlewareMixin

_COOKIE = "oncekey_visitor"
_VALUE = re.compile("[0-9a-f]{32}")


def read_visitor_cookie(request: Any) -> str | None:
    value: str = request.COOKIES.get(_COOKIE, "")
    return value if _VALUE.fullmatch(value) else None


class VisitorMiddleware(MiddlewareMixin):
    """Gives each browser the random cookie `oncekey_visitor`, which the scope `visitor` reads.

    The cookie lasts for a year, and has the domain, the path and the flags of the session cookie.
    """

    def process_response(self, request: HttpRequest, response: HttpResponseBase) -> HttpResponseBase:
        # If a write's response set the cookie, that write's duplicate could have another scope.
        if request.method == "GET" and read_visitor_cookie(request) is None:
            response.set_cookie(
                _COOKIE,
                secrets.token_hex(16),
                max_age=timedelta(days=365),
                domain=settings.SESSION_COOKIE_DOMAIN,
                path=settings.SESSION_COOKIE_PATH,
                secure=settings.SESSION_COOKIE_SECURE,
                samesite=settings.SESSION_COOKIE_SAMESITE,
                httponly=True,
            )
            # A shared cache would give many browsers the same cookie.
            patch_cache_control(response, private=True)
            patch_vary_headers(response, ["Cookie"])
        return response
