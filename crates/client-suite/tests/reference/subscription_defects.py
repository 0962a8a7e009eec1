"""Subscriptions with one defect each, for the clients in `defects.py`."""

from __future__ import annotations

import contextlib

from connection import Address, Connection, Reply
from subscription import Subscription


class NoResubscribe(Subscription):
    """Gives up when its connection is closed."""

    def _recover(self, error: Exception) -> None:
        if isinstance(error, ConnectionError) and self.confirmed.is_set():
            self._pool.closed.wait()
        super()._recover(error)


class StaysWithReplica(Subscription):
    """Subscribes on a replica, and never tries another node."""

    _replica: Address | None = None

    def _choose_node(self) -> Address:
        self._replica = self._replica or self._topology.shard_of(self._channel).replicas[0]
        return self._replica

    def _has_moved(self, kind: str, node: Address) -> bool:
        return False


class IgnoresSunsubscribe(Subscription):
    """Stays on a node that has given the channel's slot away."""

    def _has_moved(self, kind: str, node: Address) -> bool:
        return False


class RestoresPatternAsChannel(Subscription):
    """Restores every subscription with SUBSCRIBE."""

    def _recover(self, error: Exception) -> None:
        self._command = "SUBSCRIBE"
        super()._recover(error)


class ReconnectUndoesUnsubscribe(Subscription):
    """Overlooks an UNSUBSCRIBE that comes while it is disconnected."""

    def _next_event(self, connection: Connection) -> Reply:
        """Notices a closed connection before the UNSUBSCRIBE, even behind messages that it has not read."""
        event = super()._next_event(connection)
        while self.ended.is_set() and connection.has_input():
            connection.read()
        return event

    def _recover(self, error: Exception) -> None:
        super()._recover(error)
        self.ended.wait(1)
        self.ended.clear()


class QuietChannelEnds(Subscription):
    """Stops listening when its read times out."""

    def _next_event(self, connection: Connection) -> Reply:
        if not connection.has_input(within=2 * self._pool.timeout):
            self._pool.closed.wait()
        return connection.read()


class ReconnectsAfterTimeout(Subscription):
    """Takes a quiet channel for a dead node when its timeout for replies has passed."""

    def _next_event(self, connection: Connection) -> Reply:
        return connection.read()


class ReconnectsAfterPoll(Subscription):
    """Replaces its connection whenever a short poll brings no message."""

    def _subscribe(self) -> None:
        while not (self._pool.closed.is_set() or self.ended.is_set()):
            with contextlib.suppress(InterruptedError):
                return super()._subscribe()
        return None

    def _next_event(self, connection: Connection) -> Reply:
        if not connection.has_input(within=0.06):
            raise InterruptedError
        return connection.read()
