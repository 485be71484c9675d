"""Type-checks every Python sample of the documentation, and runs those that set an application up."""

import re
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Annotated, Any

import pytest
from fastapi import Depends, FastAPI
from fastapi.testclient import TestClient
from harness import APPS, PACKAGE, Database, is_replay
from sqlalchemy import NullPool, create_engine

import oncekey

ROOT = PACKAGE.parent
GUIDE = ROOT / "docs/guides/python.md"

# What the samples assume that the reader has.
CONTEXT = """\
# mypy: allow-untyped-defs, allow-untyped-decorators, allow-subclassing-any, disable-error-code="empty-body"
from functools import partial
from typing import Annotated, Any
from django.contrib.auth.decorators import login_required
from fastapi import Depends, FastAPI
from sqlalchemy import Engine
import oncekey
class User: id: int
class NewOrder: ...
class Order: ...
class Db: ...
app: FastAPI
INSTALLED_APPS: list[str]
MIDDLEWARE: list[str]
"""
NAMES = {
    **dict.fromkeys(["engine", "test_engine"], "Engine"),
    **dict.fromkeys(["ModelViewSet", "celery", "create_invoice", "order", "send_receipt", "stripe"], "Any"),
    **dict.fromkeys(["current_account_id", "current_user"], "Any"),
    "idempotency": "oncekey.fastapi.Idempotency",
}


def samples(page: Path, heading: str = "") -> list[str]:
    """Returns the Python blocks of a page, or of its section with that heading."""
    text = re.sub(r"^> ?", "", page.read_text(), flags=re.MULTILINE)
    if heading:
        text = text.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```python\n(.*?)```", text, flags=re.DOTALL)


def test_samples_match_the_types_of_the_package(tmp_path: Path) -> None:
    pages = [ROOT / "README.md", PACKAGE / "README.md", *sorted(ROOT.glob("docs/*/*.md"))]
    # The compatibility suite runs the clients.
    found = [sample for page in pages if page.name != "clients.md" for sample in samples(page)]
    control = "oncekey.once(engine, account='a', key='b')"
    for number, sample in enumerate([control, *found]):
        names = [f"{name}: {kind}\n" for name, kind in NAMES.items() if f"def {name}(" not in sample]
        (tmp_path / f"sample_{number}.py").write_text(f"{CONTEXT}import oncekey.fastapi\n{''.join(names)}{sample}")
    mypy = [sys.executable, "-m", "mypy", "--cache-dir", ROOT / "target/python/mypy", tmp_path]
    report = subprocess.run(mypy, cwd=PACKAGE, capture_output=True, text=True).stdout
    assert set(re.findall(r"(\w+)\.py:\d+: error", report)) == {"sample_0"}, report


@pytest.mark.parametrize(("page", "heading"), [(GUIDE, "FastAPI"), (ROOT / "README.md", "")])
def test_fastapi_sample_replays(database: Database, page: Path, heading: str) -> None:
    names: dict[str, Any] = {"Annotated": Annotated, "Depends": Depends, "app": FastAPI()}
    names |= {"User": Any, "NewOrder": dict, "Order": Any, "Db": Annotated[None, Depends(lambda: None)]}
    names |= {"current_user": lambda: SimpleNamespace(id=7), "current_account_id": lambda: 7}
    names["engine"] = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    exec(samples(page, heading)[0], names)
    with TestClient(names["app"]) as client:
        responses = [client.post("/orders", json={}, headers={"Idempotency-Key": "k"}) for _ in range(2)]
    assert [(response.status_code, is_replay(response)) for response in responses] == [(200, False), (200, True)]


def test_django_samples_replay() -> None:
    url = Database.create(install=False).url()
    subprocess.run([sys.executable, APPS / "django_guide.py", url, *samples(GUIDE, "Django")], check=True)


def test_celery_sample_runs_once(database: Database) -> None:
    invoices = iter([1, 2])
    names: dict[str, Any] = {"oncekey": oncekey, "create_invoice": lambda *_: next(invoices)}
    names["celery"] = SimpleNamespace(task=lambda **_: lambda function: function)
    names["engine"] = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    exec(samples(GUIDE, "Queue consumers and Celery tasks")[0], names)
    assert [names["bill"](order, 1200) for order in (7, 7, 8)] == [1, 1, 2]
