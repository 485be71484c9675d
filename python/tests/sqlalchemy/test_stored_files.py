"""sqlalchemy-file deletes files in its listeners. A session's files still match its rows (protocol rule Q16)."""

from collections.abc import Iterator
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import Any

import pytest
from libcloud.storage.drivers.local import LocalStorageDriver
from sqlalchemy import Text, event
from sqlalchemy.exc import IntegrityError
from sqlalchemy.orm import DeclarativeBase, Session, mapped_column

from oncekey import TransactionError
from oncekey.sqlalchemy import commit_or_flush
from tests.support.sessions import Shop, Wallet, run_service, with_and_without_oncekey


@pytest.fixture(scope="module")
def document() -> Iterator[Any]:
    """A model with a file. The import adds listeners to every session, so they are removed for the other tests."""
    from sqlalchemy_file.types import FileField, FileFieldSessionTracker

    class Base(DeclarativeBase):
        pass

    class Document(Base):
        __tablename__ = "documents"
        name = mapped_column(Text, primary_key=True)
        content = mapped_column(FileField)

    listeners = {name: getattr(FileFieldSessionTracker, f"_{name}") for name in ("after_commit", "after_soft_rollback")}
    for name, listener in listeners.items():
        if not event.contains(Session, name, listener):
            event.listen(Session, name, listener)
    yield Document
    for name, listener in listeners.items():
        event.remove(Session, name, listener)


@pytest.fixture
def folder(shop: Shop, document: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder in which the documents' files are stored."""
    from sqlalchemy_file.storage import StorageManager

    shop.database.execute(
        "DROP TABLE IF EXISTS documents; CREATE TABLE documents (name text PRIMARY KEY, content json)"
    )
    monkeypatch.setattr(StorageManager, "_storages", {})
    monkeypatch.setattr(StorageManager, "_default_storage_name", None)
    StorageManager.add_storage("default", LocalStorageDriver(str(tmp_path)).create_container("files"))
    return tmp_path / "files"


def saved(shop: Shop, folder: Path) -> list[bytes]:
    """Returns the content of each row's file."""
    rows = shop.database.execute("SELECT content ->> 'file_id' FROM documents")
    return [(folder / name).read_bytes() for (name,) in rows]


@with_and_without_oncekey
def test_file_survives_the_rollback_that_ends_a_unit_of_work(
    shop: Shop, units: Any, document: Any, folder: Path, is_protected: bool
) -> None:
    def upload(unit: Session) -> None:
        unit.add(row := document(name="receipt", content=b"paid"))
        commit_or_flush(unit)
        unit.refresh(row)
        unit.rollback()

    run_service(shop, units, upload, is_protected=is_protected)
    assert saved(shop, folder) == [b"paid"]


@with_and_without_oncekey
def test_replaced_file_is_deleted(shop: Shop, units: Any, document: Any, folder: Path, is_protected: bool) -> None:
    def replace(unit: Session) -> None:
        unit.add(row := document(name="receipt", content=b"due"))
        commit_or_flush(unit)
        unit.refresh(row)
        row.content = b"paid"
        commit_or_flush(unit)
        unit.refresh(row)
        unit.rollback()

    run_service(shop, units, replace, is_protected=is_protected)
    files = [path.read_bytes() for path in folder.iterdir() if path.suffix != ".json"]
    assert (saved(shop, folder), files) == ([b"paid"], [b"paid"])


@pytest.mark.parametrize("ending", ["rollback", "close"])
def test_operation_fails_if_an_abandoned_write_would_delete_a_file(
    shop: Shop, units: Any, document: Any, folder: Path, ending: str
) -> None:
    def upload(unit: Session) -> None:
        unit.add(row := document(name="receipt", content=b"paid"))
        commit_or_flush(unit)
        unit.delete(row)
        unit.flush()
        getattr(unit, ending)()

    with pytest.raises(TransactionError, match="_files' has changed"):
        run_service(shop, units, upload, is_protected=True)
    assert (saved(shop, folder), shop.database.record("key")) == ([], None)
    run_service(shop, units, upload, is_protected=False)
    assert saved(shop, folder) == [b"paid"]


@pytest.mark.parametrize("is_savepoint_first", [True, False])
def test_routes_own_session_commits_no_row_whose_file_a_savepoint_has_deleted(
    shop: Shop, document: Any, folder: Path, is_savepoint_first: bool
) -> None:
    def upload(db: Session) -> None:
        db.add(document(name="receipt", content=b"paid"))
        commit_or_flush(db)

    def add_duplicate(db: Session) -> None:
        with suppress(IntegrityError), db.begin_nested():
            db.add(Wallet(id=1, balance=0))

    steps = [add_duplicate, upload] if is_savepoint_first else [upload, add_duplicate]
    shop.serve(lambda db: [step(db) for step in steps])
    with nullcontext() if is_savepoint_first else pytest.raises(TransactionError, match="emptied its '_new_files'"):
        shop.post()
    assert saved(shop, folder) == ([b"paid"] if is_savepoint_first else [])
