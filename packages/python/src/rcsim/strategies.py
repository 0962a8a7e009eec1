"""A strategy for Hypothesis that draws faults. It needs the package `hypothesis`.

@given(faults())
def test_no_order_is_lost(redis_cluster_session, drawn):
    redis_cluster_session.reset()
    for fault in drawn:
        place_an_order()
        fault.apply(redis_cluster_session)
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Literal

from hypothesis import strategies

from .cluster import Cluster

Kind = Literal["pause", "stop", "crash", "power-off", "partition"]

#: All kinds of faults. A failing example shrinks towards the first.
KINDS: tuple[Kind, ...] = ("pause", "stop", "crash", "power-off", "partition")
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
    *, nodes: Sequence[str] = NODES, kinds: Sequence[Kind] = KINDS, longest_ms: int = 20_000, max_size: int = 4
) -> strategies.SearchStrategy[list[Fault]]:
    """Lists of faults. They shrink to fewer and shorter faults, and to earlier kinds and nodes."""
    lengths = strategies.integers(1, max(1, longest_ms // 100)).map(lambda tenths: 100 * tenths)
    fault = strategies.builds(Fault, strategies.sampled_from(kinds), strategies.sampled_from(nodes), lengths)
    return strategies.lists(fault, max_size=max_size)
