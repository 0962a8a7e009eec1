"""A project with a standalone Redis and a cluster, as in both-servers.yml."""

from redis import Redis, RedisCluster


def test_cache() -> None:
    cache = Redis(host="localhost", port=6379, db=1)
    cache.mset({"title": "Shop", "motto": "Always open"})
    assert cache.mget("title", "motto") == [b"Shop", b"Always open"]
    assert cache.incr("hits") <= 1, "a hit counted twice"


def test_counters() -> None:
    counters = RedisCluster(host="localhost", port=7000)
    assert counters.incr("orders") <= 1, "an order counted twice"
