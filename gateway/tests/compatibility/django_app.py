"""The orders API on Django."""

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse, HttpResponseRedirect, JsonResponse
from django.urls import re_path

import orders

settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], MIDDLEWARE=[f"{__name__}.cors"])


def cors(get_response):
    def middleware(request):
        response = HttpResponse() if request.method == "OPTIONS" else get_response(request)
        response["Access-Control-Allow-Origin"] = request.headers.get("Origin", "*")
        response["Access-Control-Allow-Headers"] = "Authorization, Content-Type, Idempotency-Key"
        return response

    return middleware


def create_order(request):
    request.read()
    status, body = orders.create(request.path, request.headers)
    if status == 307:
        return HttpResponseRedirect(f"{request.path}/", preserve_request=True)
    return JsonResponse(body, status=status)


urlpatterns = [re_path(f"^{path[1:]}/?$", create_order) for path in orders.PATHS]
urlpatterns.append(re_path("^health$", lambda request: HttpResponse()))
app = get_wsgi_application()
