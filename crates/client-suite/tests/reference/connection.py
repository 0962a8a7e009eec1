"""Connections that speak RESP2, and their pool. Every failure of the network is an OSError."""

from __future__ import annotations

import contextlib
import select
import socket
import threading
import time
from collections.abc import Iterable, Sequence
from contextvars import ContextVar
from typing import Any

Address = tuple[str, int]
Command = Sequence[str]
Reply = Any  # a str, an int, None, a ServerError, or a list of replies

# The time at which the application gives up the request of this thread.
DEADLINE: ContextVar[float | None] = ContextVar("deadline", default=None)


class CancelledError(Exception):
    """The deadline has passed."""


class ServerError(Exception):
    """An error reply."""

    @property
    def code(self) -> str:
        """The first word, such as MOVED."""
        return str(self).partition(" ")[0]


class Connection:
    """A socket to one node, for one thread at a time."""

    def __init__(self, address: Address, connected: socket.socket) -> None:
        self.address = address
        self._socket = connected
        self._received = b""

    def exchange(self, commands: Sequence[Command]) -> list[Reply]:
        """Sends the commands at once, and returns their replies."""
        self.send(commands)
        return [self.read() for _ in commands]

    def send(self, commands: Iterable[Command]) -> None:
        """Sends the commands without waiting for replies."""
        lines = []
        for command in commands:
            lines.append(f"*{len(command)}\r\n")
            lines += [f"${len(word.encode())}\r\n{word}\r\n" for word in command]
        self._socket.sendall("".join(lines).encode())

    def read(self) -> Reply:
        """Returns the next reply. An error reply is returned too, not raised."""
        while (end := self._received.find(b"\r\n")) < 0:
            self._receive()
        line = self._take(end)
        kind, rest = line[:1], line[1:]
        if kind in ("$", "*") and rest == "-1":
            return None
        if kind == "$":
            return self._take(int(rest))
        if kind == "*":
            return [self.read() for _ in range(int(rest))]
        if kind == ":":
            return int(rest)
        return ServerError(rest) if kind == "-" else rest

    def has_input(self, within: float = 0) -> bool:
        """Whether data or the end of the stream arrives within so many seconds."""
        return bool(self._received) or self._is_readable(within)

    def interrupt(self) -> None:
        """Ends the connection from another thread. The thread that uses it gets an error."""
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        """Frees the socket."""
        self._socket.close()

    def _is_readable(self, within: float) -> bool:
        poll = select.poll()
        poll.register(self._socket, select.POLLIN)
        return bool(poll.poll(within * 1000))

    def _take(self, length: int) -> str:
        """Removes so many bytes and the line end after them from the input."""
        while len(self._received) < length + 2:
            self._receive()
        text, self._received = self._received[:length], self._received[length + 2 :]
        return text.decode()

    def _receive(self) -> None:
        deadline = DEADLINE.get()
        if deadline and not self._is_readable(within=max(0, deadline - time.monotonic())):
            raise CancelledError
        data = self._socket.recv(65536)
        if not data:
            raise ConnectionResetError("the node closed the connection")
        self._received += data


class Pool:
    """All connections of a client. Each one that is taken must be released or discarded."""

    def __init__(self, timeout: float, handshake: Sequence[Command]) -> None:
        self.timeout = timeout
        self.closed = threading.Event()
        self._handshake = handshake
        self._lock = threading.Lock()
        self._idle: list[Connection] = []
        self._taken: set[Connection] = set()

    def take(self, address: Address) -> Connection:
        """Returns an idle or a new connection. After an error, the caller knows that it has sent nothing."""
        connection = self._take_idle(address) or self._open(address)
        with self._lock:
            if self.closed.is_set():
                connection.close()
                raise ConnectionAbortedError("the client is closed")
            self._taken.add(connection)
        return connection

    def exchange(self, connection: Connection, commands: Sequence[Command]) -> list[Reply]:
        """Runs commands on a connection that was taken, and gives it back."""
        try:
            replies = connection.exchange(commands)
        except OSError as error:
            self.discard(connection, error)
            raise
        except CancelledError:
            self._abandon(connection)
            raise
        self.release(connection)
        return replies

    def release(self, connection: Connection) -> None:
        """Keeps a connection that has no reply outstanding."""
        with self._lock:
            self._taken.discard(connection)
            if self.closed.is_set():
                connection.close()
            else:
                self._idle.append(connection)

    def discard(self, connection: Connection, error: Exception | None = None) -> None:
        """Closes a connection. If it failed, the idle ones to that node are probably dead too."""
        with self._lock:
            self._taken.discard(connection)
            connection.close()
            if error:
                self._close_idle([idle for idle in self._idle if idle.address == connection.address])

    def renew(self, address: Address) -> None:
        """Closes the idle connections to an address."""
        with self._lock:
            self._close_idle([idle for idle in self._idle if idle.address == address])

    def keep_only(self, addresses: set[Address]) -> None:
        """Closes the idle connections to all other nodes."""
        with self._lock:
            self._close_idle([idle for idle in self._idle if idle.address not in addresses])

    def close(self) -> None:
        """Ends all connections, and refuses new ones."""
        with self._lock:
            self.closed.set()
            self._close_idle(list(self._idle))
            for connection in self._taken:
                connection.interrupt()

    def _abandon(self, connection: Connection) -> None:
        """The reply to a cancelled request may still come."""
        self.discard(connection)

    def _take_idle(self, address: Address) -> Connection | None:
        with self._lock:
            for connection in [idle for idle in self._idle if idle.address == address]:
                self._idle.remove(connection)
                if self._is_usable(connection):
                    return connection
                connection.close()
        return None

    def _is_usable(self, idle: Connection) -> bool:
        """A node sends nothing unasked, so input means that it has closed the connection."""
        return not idle.has_input()

    def _open(self, address: Address) -> Connection:
        if self.closed.is_set():
            raise ConnectionAbortedError("the client is closed")
        connection = Connection(address, self._dial(address))
        if self._handshake:
            try:
                connection.exchange(self._handshake)
            except (OSError, CancelledError):
                connection.close()
                raise
        return connection

    def _dial(self, address: Address) -> socket.socket:
        return socket.create_connection(address, self.timeout)

    def _close_idle(self, connections: list[Connection]) -> None:
        for connection in connections:
            self._idle.remove(connection)
            connection.close()
