"""Reads the samples of the documentation."""

import re
from pathlib import Path

from tests.support.harness import ROOT

DOCS = ROOT / "docs"


def samples(page: Path, heading: str = "") -> list[str]:
    """Returns the Python blocks of a page, or of its section with that heading."""
    text = re.sub(r"^> ?", "", page.read_text(), flags=re.MULTILINE)
    if heading:
        text = text.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```python\n(.*?)```", text, flags=re.DOTALL)
