"""A TCP relay between an application and PostgreSQL, which loses an acknowledgement or goes silent."""

import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace

from tests.support.harness import Database, in_background

# PostgreSQL's message ReadyForQuery, which says that no transaction is open.
_COMMITTED = b"Z\0\0\0\x05I"


class Relay:
    """Cuts the first connection on which a key has been sent, once PostgreSQL has committed its transaction."""

    def __init__(self, target: Database, key: str, listener: socket.socket) -> None:
        self.database = replace(target, address=f"127.0.0.1:{listener.getsockname()[1]}")
        self.record_at_loss: str | None = None
        self.before_loss: Callable[[], None] = lambda: None
        self._target = target
        self._key = key
        self._listener = listener
        self._has_cut = False
        self._connections: list[socket.socket] = []
        self._silent: set[socket.socket] = set()

    def go_silent(self) -> None:
        """Drops whatever the open connections send from now on, as a firewall does. New connections work."""
        self._silent.update(self._connections)

    def serve(self) -> None:
        with suppress(OSError):
            while True:
                in_background(self._connect, self._listener.accept()[0])

    def _connect(self, application: socket.socket) -> None:
        host, port = self._target.address.split(":")
        has_sent_key = threading.Event()
        self._connections.append(application)
        with application, socket.create_connection((host, int(port))) as postgresql:
            queries = in_background(self._forward_queries, application, postgresql, has_sent_key)
            with suppress(OSError):
                self._forward_results(postgresql, application, has_sent_key)
            with suppress(OSError):
                application.shutdown(socket.SHUT_RDWR)
            queries.result()

    def _forward_queries(self, source: socket.socket, target: socket.socket, has_sent_key: threading.Event) -> None:
        seen = b""
        with suppress(OSError):
            while data := source.recv(65536):
                seen = seen[-len(self._key) :] + data
                if self._key.encode() in seen:
                    has_sent_key.set()
                if source not in self._silent:
                    target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def _forward_results(self, source: socket.socket, target: socket.socket, has_sent_key: threading.Event) -> None:
        while data := source.recv(65536):
            if has_sent_key.is_set() and _COMMITTED in data and not self._has_cut:
                self._has_cut = True
                self.record_at_loss = self._target.record(self._key)
                self.before_loss()
                return
            target.sendall(data)


@contextmanager
def relaying(database: Database, key: str = "none of the keys") -> Iterator[Relay]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        relay = Relay(database, key, listener)
        serving = in_background(relay.serve)
        try:
            yield relay
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            serving.result()
