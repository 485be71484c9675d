"""The client guide's `requests` client, with a clock that a test controls."""

import re
import time
from collections.abc import Callable
from typing import Any

from tests.support.docs import DOCS
from tests.support.harness import IS_FULL


class Clock:
    """Stands in for the client's module `time`, and reports each pause."""

    def __init__(self, after_pause: Callable[[float], None]) -> None:
        self.pauses: list[float] = []
        self._after_pause = after_pause

    def monotonic(self) -> float:
        return time.monotonic() + (0 if IS_FULL else sum(self.pauses))

    def sleep(self, seconds: float) -> None:
        if IS_FULL:
            time.sleep(seconds)
        self.pauses.append(seconds)
        self._after_pause(seconds)


def documented_client(clock: Clock) -> Callable[..., Any]:
    section = (DOCS / "clients/write-a-client.md").read_text().split("\n### requests\n")[1]
    names: dict[str, Any] = {}
    exec(re.findall(r"```python\n(.*?)```", section, flags=re.DOTALL)[0], names)
    names["time"] = clock
    return names["send_once"]
