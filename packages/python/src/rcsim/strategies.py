"""Strategies for Hypothesis that draw faults and situations. They need the package `hypothesis`.

@given(faults())
def test_no_order_is_lost(redis_cluster_session, drawn):
    redis_cluster_session.reset()
    for fault in drawn:
        place_an_order()
        fault.apply(redis_cluster_session)
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any, Literal

from hypothesis import strategies

from .cluster import Cluster

Kind = Literal["pause", "stop", "crash", "power-off", "partition"]

#: All kinds of faults. A failing example shrinks towards the first.
KINDS: tuple[Kind, ...] = ("pause", "stop", "crash", "power-off", "partition")
#: Those that are drawn by default. A power loss can corrupt nodes.conf, and then the node never starts again.
RECOVERABLE_KINDS: tuple[Kind, ...] = ("pause", "stop", "crash", "partition")
#: The nodes of the default cluster.
NODES = ("n1", "n2", "n3", "n4", "n5", "n6")


@dataclass(frozen=True)
class Fault:
    """A fault of one node that ends by itself. Its `repr` can be pasted into a test."""

    kind: Kind
    #: A name, or another target such as `zone:a`.
    node: str
    #: How long it lasts, in virtual ms.
    length_ms: int

    def start(self, cluster: Cluster) -> None:
        """Begins the fault. It ends when enough virtual time has passed."""
        target: Any = [[self.node], ["*"]] if self.kind == "partition" else self.node
        cluster.order({self.kind: target, "for": f"{self.length_ms}ms", "must-fire": False})

    def apply(self, cluster: Cluster) -> None:
        """Begins the fault, and lets virtual time pass until it has ended."""
        self.start(cluster)
        cluster.advance(f"{self.length_ms}ms")


def faults(
    *,
    nodes: Sequence[str] = NODES,
    kinds: Sequence[Kind] = RECOVERABLE_KINDS,
    longest_ms: int = 20_000,
    max_size: int = 4,
) -> strategies.SearchStrategy[list[Fault]]:
    """Lists of faults. They shrink to fewer and shorter faults, and to earlier kinds and nodes."""
    lengths = strategies.integers(1, max(1, longest_ms // 100)).map(lambda tenths: 100 * tenths)
    fault = strategies.builds(Fault, strategies.sampled_from(kinds), strategies.sampled_from(nodes), lengths)
    return strategies.lists(fault, max_size=max_size)


def situations(
    *, exclude: Sequence[str] = (), seed_address: bool = False, max_size: int = 3
) -> strategies.SearchStrategy[list[str]]:
    """Lists of names for `Cluster.situation`. They shrink to fewer and simpler situations.

    Args:
        exclude: the names of situations to leave out.
        seed_address: whether the client starts from `Cluster.seed_address`. Some situations leave no other address.
        max_size: the most situations in one list.
    """
    known = _situations_of_binary()
    for name in exclude:
        if name not in known:
            raise ValueError(f'there is no situation "{name}"; the situations are {", ".join(known)}')
    names = [name for name, needs_seed in known.items() if name not in exclude and (seed_address or not needs_seed)]
    return strategies.lists(strategies.sampled_from(names), min_size=1, max_size=max_size)


@cache
def _situations_of_binary() -> dict[str, bool]:
    """The name of each situation, and whether it needs the seed address."""
    with Cluster(speed=0) as cluster:
        return {it["name"]: it["needs_seed_port"] for it in json.loads(cluster.order("situations"))}
