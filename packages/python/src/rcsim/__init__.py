"""A deterministic simulator of Redis Cluster and Valkey for tests.

With pytest there is the fixture `redis_cluster`; elsewhere:

    with rcsim.Cluster() as cluster:
        client = RedisCluster(host=cluster.host, port=cluster.port)
        cluster.crash(master_of="order")
        cluster.until("promoted")
"""

from .binary import find_binary
from .cluster import Cluster, Rollout, Span, Target
from .errors import Error, InconclusiveWarning, NoEffectWarning, NotReachedError, OrderError, ServerError
from .node import Activity, Address, Event, Key, LostWrite, Node, Step, key_slot

__all__ = [
    "Activity",
    "Address",
    "Cluster",
    "Error",
    "Event",
    "InconclusiveWarning",
    "Key",
    "LostWrite",
    "NoEffectWarning",
    "Node",
    "NotReachedError",
    "OrderError",
    "Rollout",
    "ServerError",
    "Span",
    "Step",
    "Target",
    "find_binary",
    "key_slot",
]
