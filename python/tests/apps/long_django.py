"""The Django example of long operations, with `long_work`. As a program, it is procrastinate's command line."""

import os
import sys

import long_work
from django.core.management import execute_from_command_line
from django.http import HttpResponse
from django.urls import path

from reports.wsgi import application  # noqa: F401

# isort: split
from reports import tasks

tasks.write_report = long_work.write_report

if __name__ == "__main__":
    if "IGNORE_STALLED_JOBS" in os.environ:
        tasks.queue.periodic_registry.periodic_tasks.clear()
    execute_from_command_line(["manage.py", "procrastinate", *sys.argv[1:]])
else:
    from reports.urls import urlpatterns

    urlpatterns.append(path("pid", lambda request: HttpResponse(str(os.getpid()))))
