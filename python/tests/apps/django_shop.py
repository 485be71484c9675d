"""A Django example whose package is `shop`, with a route that names its worker."""

import os

from django.http import HttpResponse
from django.urls import path

from shop.wsgi import application as app  # noqa: F401

# isort: split
from shop.urls import urlpatterns

urlpatterns.append(path("pid", lambda request: HttpResponse(str(os.getpid()))))
