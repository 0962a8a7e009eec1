"""A suite with two bugs, of which one shows only in a later test."""

import pytest
from redis import RedisCluster


@pytest.fixture(scope="module")
def redis():
    return RedisCluster(host="n1", port=6379)


def test_names(redis):
    redis.set("name", "x")


def test_orders(redis):
    redis.incr("orders")


def test_visits(redis):
    assert redis.incr("visits") == 1, "a visit counted twice"


@pytest.mark.parametrize("number", range(3))
def test_reads(redis, number):
    assert redis.get(f"absent:{number}") is None


def test_total(redis):
    assert int(redis.get("orders") or 0) <= 1, "an order counted twice"
