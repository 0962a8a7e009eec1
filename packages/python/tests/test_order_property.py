"""No order is lost under random faults."""

from hypothesis import given, settings
from redis.cluster import ClusterNode, RedisCluster

import rcsim
from rcsim.strategies import Fault, faults


@settings(deadline=None, max_examples=10)
@given(drawn=faults(kinds=["pause", "stop"]))
def test_no_order_is_lost(redis_cluster_session: rcsim.Cluster, drawn: list[Fault]) -> None:
    cluster = redis_cluster_session
    cluster.reset()
    nodes = [ClusterNode(**node) for node in cluster.startup_nodes]
    for fault in drawn:
        with RedisCluster(startup_nodes=nodes, protocol=2, driver_info=None) as client:
            client.set("order", "paid")  # call your application here
        fault.apply(cluster)
        cluster.advance("20s")  # the cluster recovers
    assert cluster.lost_writes() == []
