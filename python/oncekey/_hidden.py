"""Text and bytes whose `repr` is `<hidden>`, for keys and responses.

SQLAlchemy puts a statement's parameters into its logs and errors, and error trackers such as Sentry collect the local
variables of each frame. Both use `repr`. For the same reason, a dataclass that holds such values has `repr=False`.
"""


class HiddenText(str):
    __slots__ = ()

    def __repr__(self) -> str:
        return "<hidden>"


class HiddenBytes(bytes):
    __slots__ = ()

    def __repr__(self) -> str:
        return "<hidden>"
