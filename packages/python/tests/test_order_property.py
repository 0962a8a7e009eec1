"""One client saves orders through random situations."""

import time

from hypothesis import example, given, settings
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

import rcsim
from rcsim.strategies import situations


def save_order(client: RedisCluster, status: str) -> None:
    """The code under test. Replace it with a call into your application."""
    deadline = time.monotonic() + 30
    while True:
        try:
            client.set("order", status)
            return
        except (RedisError, RedisClusterException):
            if time.monotonic() > deadline:
                raise
        time.sleep(0.01)


@settings(deadline=None, max_examples=2, derandomize=True)
@given(drawn=situations(exclude=["shard-added", "address-repointed", "ipv6"], max_size=1))
@example(drawn=["master-crashes"])
def test_orders_are_saved(redis_cluster_session: rcsim.Cluster, drawn: list[str]) -> None:
    cluster = redis_cluster_session
    cluster.reset()
    nodes = [ClusterNode(**node) for node in cluster.startup_nodes]
    with RedisCluster(startup_nodes=nodes, socket_timeout=1, socket_connect_timeout=1) as client:
        for name in drawn:
            cluster.play(name, lambda: save_order(client, "paid"), key="order")
