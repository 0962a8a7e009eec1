"""The connection for orders. It speaks RESP2 by itself, so that a project may use any Redis client in any version."""

from __future__ import annotations

import socket
import threading
from typing import BinaryIO


class RefusedError(Exception):
    """The reply is an error."""


class Connection:
    """One connection to the port for orders; threads may share it."""

    def __init__(self, host: str, port: int, timeout: float | None = None) -> None:
        self._address = (host, port)
        self._timeout = timeout
        self._socket: socket.socket | None = None
        self._lock = threading.Lock()

    def ask(self, *words: str) -> str:
        """Sends a command and returns its reply as text; the elements of an array are lines.

        An OSError or EOFError means that the server has ended.
        """
        encoded = [word.encode("utf-8", "surrogateescape") for word in words]
        parts = [b"*%d\r\n" % len(encoded), *(b"$%d\r\n%s\r\n" % (len(word), word) for word in encoded)]
        with self._lock:
            if self._socket is None:
                self._socket = socket.create_connection(self._address, self._timeout)
                self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._replies: BinaryIO = self._socket.makefile("rb")
            try:
                self._socket.sendall(b"".join(parts))
                return self._read()
            except RefusedError:
                raise
            except BaseException:
                # A time limit or Ctrl-C may end the wait for a reply, which the next order must not get.
                self.close()
                raise

    def close(self) -> None:
        """Closes the connection; the next order opens another one."""
        if self._socket is not None:
            self._replies.close()
            self._socket.close()
            self._socket = None

    def _read(self) -> str:
        line = self._replies.readline()
        if not line.endswith(b"\r\n"):
            raise EOFError("the connection was closed")
        kind, rest = line[:1], line[1:-2].decode("utf-8", "replace")
        if kind in (b"+", b":"):
            return rest
        if kind == b"-":
            raise RefusedError(rest)
        if kind == b"*":
            return "\n".join([self._read() for _ in range(int(rest))])
        if kind != b"$":
            raise EOFError(f"{line!r} is no reply of a Redis server")
        length = int(rest)
        if length < 0:
            return ""
        text = self._replies.read(length + 2)
        if len(text) < length + 2:
            raise EOFError("the connection was closed")
        return text[:-2].decode("utf-8", "replace")
