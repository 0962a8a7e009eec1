"""The slot map, and the thread that keeps it up to date."""

from __future__ import annotations

import binascii
import itertools
import threading
import time
from collections.abc import Sequence
from typing import NamedTuple

from connection import Address, Pool, Reply, ServerError

SLOTS = 16384
# Seconds between requests for the map: while it is in doubt, and otherwise.
URGENT_INTERVAL = 0.2
ROUTINE_INTERVAL = 1.0


class Shard(NamedTuple):
    """The nodes that serve a slot."""

    master: Address
    replicas: tuple[Address, ...] = ()


class Topology:
    """Knows which nodes serve each slot. No method waits for the network."""

    def __init__(self, seeds: Sequence[Address], pool: Pool) -> None:
        self.loaded = threading.Event()
        self._seeds = list(seeds)
        self._pool = pool
        self._shards: list[Shard | None] = [None] * SLOTS
        self._nodes: list[Address] = []
        self._asked_at: dict[Address, float] = {}
        self._in_doubt = threading.Event()
        self._in_doubt.set()
        threading.Thread(target=self._watch, daemon=True).start()

    def shard_of(self, key: str) -> Shard:
        """Returns the nodes that serve a key, as far as is known."""
        shard = self._shards[slot_of(key)]
        if shard is None:
            raise ConnectionError(f"no node is known for {key}")
        return shard

    def masters(self) -> list[Address]:
        """Returns the masters of all slots."""
        shards = {shard for shard, _ in itertools.groupby(self._shards)}
        if None in shards:
            raise ConnectionError("some slots have no known master")
        return sorted({shard.master for shard in shards if shard})

    def follow(self, redirect: ServerError, sender: Address) -> Address:
        """Returns the target of MOVED or ASK. Only MOVED changes the map."""
        _, slot, endpoint = str(redirect).split()
        host, _, port = endpoint.rpartition(":")
        target = address_of(host, int(port), sender)
        if redirect.code == "MOVED":
            self._shards[int(slot)] = Shard(target)
            self._in_doubt.set()
        return target

    def doubt(self, error: Exception) -> None:
        """Asks for a new map soon, because of this error."""
        self._in_doubt.set()

    def _watch(self) -> None:
        """Asks one node after the other, each in its own thread, so that a silent one delays nothing."""
        while not self._pool.closed.is_set():
            node = min(self._sources(), key=lambda source: self._asked_at.get(source, 0))
            self._asked_at[node] = time.monotonic()
            threading.Thread(target=self._ask, args=[node], daemon=True).start()
            self._pool.closed.wait(URGENT_INTERVAL)
            self._wait_until_due()

    def _wait_until_due(self) -> None:
        self._in_doubt.wait(ROUTINE_INTERVAL - URGENT_INTERVAL)

    def _sources(self) -> list[Address]:
        """The seeds remain, because every node may get a new address."""
        return self._seeds + self._nodes

    def _ask(self, node: Address) -> None:
        try:
            info, ranges = self._fetch(node)
        except OSError:
            self._in_doubt.set()
            return
        # A node that is cut off or has left the cluster has an outdated map, which is only better than none.
        is_trusted = "cluster_state:ok" in str(info)
        if isinstance(ranges, list) and ranges and (is_trusted or not self.loaded.is_set()):
            self._in_doubt.clear()
            self._adopt(ranges, node)
        else:
            self._in_doubt.set()

    def _fetch(self, node: Address) -> list[Reply]:
        return self._pool.exchange(self._pool.take(node), [["CLUSTER", "INFO"], ["CLUSTER", "SLOTS"]])

    def _adopt(self, ranges: list[Reply], sender: Address) -> None:
        shards: list[Shard | None] = [None] * SLOTS
        nodes = set()
        for first, last, *entries in ranges:
            master, *replicas = (address_of(host, port, sender) for host, port, *_ in entries)
            shards[first : last + 1] = [Shard(master, tuple(replicas))] * (last + 1 - first)
            nodes |= {master, *replicas}
        self._shards, self._nodes = shards, sorted(nodes)
        self._pool.keep_only(nodes)
        self.loaded.set()


def slot_of(key: str) -> int:
    """Returns the slot of a key, or of its hash tag."""
    tag, brace, _ = key.partition("{")[2].partition("}")
    return binascii.crc_hqx((tag if tag and brace else key).encode(), 0) % SLOTS


def address_of(host: str | None, port: int, sender: Address) -> Address:
    """A node without a known endpoint is on the same host as the node that named it."""
    return (host if host and host != "?" else sender[0], port)
