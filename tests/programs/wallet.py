"""Credits a wallet with one payment."""

from redis import RedisCluster

redis = RedisCluster(host="n1", port=6379)
redis.incrby("wallet:7", 100)
assert int(redis.get("wallet:7") or 0) <= 100, "credited twice"
