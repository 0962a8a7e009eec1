"""The tests of the guides fail if the application has no retry loop."""

from __future__ import annotations

import pytest
import test_order_failover as failover
import test_order_property as situations
from redis.exceptions import RedisClusterException, RedisError

import rcsim

# On a busy machine the library's own retries take longer, and must not outlast the outage.
long_outages = pytest.mark.redis_cluster(date="machine", settings={"cluster-node-timeout": "60s"})


@pytest.fixture(autouse=True)
def _without_retries(monkeypatch: pytest.MonkeyPatch) -> None:
    for guide in (failover, situations):
        monkeypatch.setattr(guide, "save_order", lambda client, status: client.set("order", status))


@long_outages
def test_the_failover_guide_fails(redis_cluster: rcsim.Cluster) -> None:
    with pytest.raises((RedisError, RedisClusterException)):
        failover.test_an_order_is_saved_during_a_failover(redis_cluster)


@pytest.mark.redis_cluster(speed=20, date="machine")
def test_the_failover_guide_also_fails_at_a_speed_that_hides_the_outage(redis_cluster: rcsim.Cluster) -> None:
    with pytest.raises((AssertionError, RedisError, RedisClusterException)):
        failover.test_an_order_is_saved_during_a_failover(redis_cluster)


@long_outages
def test_the_property_guide_fails(redis_cluster: rcsim.Cluster) -> None:
    with pytest.raises((RedisError, RedisClusterException)):
        situations.test_orders_are_saved(redis_cluster)
