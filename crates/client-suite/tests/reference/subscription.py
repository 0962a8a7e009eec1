"""A subscription that follows its channel through the cluster."""

from __future__ import annotations

import threading
from collections.abc import Callable

from connection import Address, Connection, Pool, Reply, ServerError
from topology import Topology

Listener = Callable[[str, str], None]  # gets the channel and the message
RETRY_PAUSE = 0.2  # seconds


class Subscription:
    """Listens to one channel, on its own connection to the master of the channel's slot, until it or the pool ends."""

    def __init__(self, command: str, channel: str, listener: Listener, pool: Pool, topology: Topology) -> None:
        self.confirmed = threading.Event()
        self.ended = threading.Event()
        self._command = command
        self._channel = channel
        self._listener = listener
        self._pool = pool
        self._topology = topology
        threading.Thread(target=self._stay_subscribed, daemon=True).start()

    def _stay_subscribed(self) -> None:
        while not (self._pool.closed.is_set() or self.ended.is_set()):
            try:
                self._subscribe()
            except (OSError, ServerError) as error:
                self._recover(error)
            self._pool.closed.wait(RETRY_PAUSE)

    def _subscribe(self) -> None:
        """Delivers messages until the connection fails or the channel moves."""
        connection = self._pool.take(self._choose_node())
        try:
            connection.send([[self._command, self._channel]])
            event = connection.read()
            while not isinstance(event, ServerError):
                self.confirmed.set()
                if self.ended.is_set():
                    return
                if event[0] in ("message", "smessage", "pmessage"):
                    self._listener(event[-2], event[-1])
                if self._has_moved(event[0], connection.address):
                    return
                event = self._next_event(connection)
            if event.code == "MOVED":
                self._topology.follow(event, connection.address)
            raise event
        finally:
            self._pool.discard(connection)

    def _choose_node(self) -> Address:
        return self._topology.shard_of(self._channel).master

    def _next_event(self, connection: Connection) -> Reply:
        """Only a PING tells a quiet channel from a dead node."""
        if not connection.has_input(within=self._pool.timeout):
            connection.send([["PING"]])
        return connection.read()

    def _has_moved(self, kind: str, node: Address) -> bool:
        """A node that was cut off or removed still answers PING, so the map counts too."""
        return kind == "sunsubscribe" or self._topology.shard_of(self._channel).master != node

    def _recover(self, error: Exception) -> None:
        self._topology.doubt(error)
