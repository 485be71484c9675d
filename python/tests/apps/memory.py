"""Counts what an application keeps in memory."""

import gc
import tracemalloc
import weakref
from collections import Counter

from oncekey._modes.execution import Execution
from oncekey._once.operation import OperationContext

BODY_SIZE = 100_000  # uvicorn pauses a connection after 64 KiB, and resumes it in the context of that request.


def report() -> dict[str, int]:
    """Counts the new bodies that are still in memory, and the objects that survive a garbage collection.

    The garbage collector stays off afterwards.
    """
    traces = tracemalloc.take_snapshot().traces if tracemalloc.is_tracing() else []
    bodies = sum(trace.size for trace in traces if trace.size > BODY_SIZE / 4) // BODY_SIZE
    tracemalloc.stop()
    gc.collect()
    gc.disable()
    classes = Counter(map(type, gc.get_objects()))
    requests = sum(count for cls, count in classes.items() if issubclass(cls, Execution | OperationContext))
    tracemalloc.start()
    return {"bodies": bodies, "requests": requests, "finalizers": classes[weakref.finalize]}
