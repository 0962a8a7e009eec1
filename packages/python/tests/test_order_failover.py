"""An application keeps working while a master fails over."""

import time

import pytest
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

import rcsim


def connect(cluster: rcsim.Cluster) -> RedisCluster:
    return RedisCluster(startup_nodes=[ClusterNode(**node) for node in cluster.startup_nodes])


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
        time.sleep(0.05)


@pytest.mark.redis_cluster(date="machine")
def test_an_order_is_saved_during_a_failover(redis_cluster: rcsim.Cluster) -> None:
    client = connect(redis_cluster)
    save_order(client, "new")
    redis_cluster.advance("1s")  # the replica gets the write

    redis_cluster.crash(master_of="order")
    save_order(client, "paid")  # retries until a replica has taken over

    assert redis_cluster.events("promoted")
    assert client.get("order") == b"paid"
    assert redis_cluster.lost_writes() == []
    assert redis_cluster.warnings() == []  # the application met the fault, at its real length
