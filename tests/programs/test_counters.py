"""A suite with two bugs, of which one shows only in a later test."""

import pytest
from redis import RedisCluster


@pytest.fixture(scope="module")
def redis() -> RedisCluster:
    return RedisCluster(host="n1", port=6379)


def test_names(redis: RedisCluster) -> None:
    redis.set("name", "x")


def test_orders(redis: RedisCluster) -> None:
    redis.incr("orders")


def test_visits(redis: RedisCluster) -> None:
    assert redis.incr("visits") == 1, "a visit counted twice"


@pytest.mark.parametrize("number", range(3))
def test_reads(redis: RedisCluster, number: int) -> None:
    assert redis.get(f"absent:{number}") is None


def test_total(redis: RedisCluster) -> None:
    assert int(redis.get("orders") or 0) <= 1, "an order counted twice"
