"""The FastAPI example of long operations, with `long_work`. As a program, it is procrastinate's command line."""

import asyncio
import os

import long_work
from procrastinate import cli

import tasks

tasks.write_report = lambda topic: asyncio.to_thread(long_work.write_report, topic)

if __name__ == "__main__":
    if "IGNORE_STALLED_JOBS" in os.environ:
        tasks.queue.periodic_registry.periodic_tasks.clear()
    os.environ["PROCRASTINATE_APP"] = "tasks.queue"
    cli.main()
else:
    from main import app

    app.get("/pid")(lambda: os.getpid())
