"""Reading a `FileResponse` for its record leaves its file as it was (protocol rule R5)."""

from io import SEEK_SET, BytesIO, UnsupportedOperation
from types import SimpleNamespace
from typing import Any

import pytest

from oncekey.django._files import read_file


class ShortReads(BytesIO):
    def read(self, size: Any = -1) -> bytes:
        return super().read(min(size, 2))


class NoEnd(BytesIO):
    """Cannot seek from its end, like some remote files."""

    def seek(self, offset: int, whence: int = SEEK_SET) -> int:
        if whence != SEEK_SET:
            raise UnsupportedOperation
        return super().seek(offset)


@pytest.mark.parametrize(("kind", "recorded"), [(BytesIO, b"receipt"), (ShortReads, b"receipt"), (NoEnd, None)])
def test_file_keeps_its_position(kind: type[BytesIO], recorded: bytes | None) -> None:
    file = kind(b"a receipt")
    file.seek(2)
    response: Any = SimpleNamespace(file_to_stream=file, get={"Content-Length": "7"}.get)
    assert (read_file(response, limit=7), file.tell()) == (recorded, 2)
