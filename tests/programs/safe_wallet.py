"""Credits a wallet so that a resent command changes nothing."""

from redis import RedisCluster

redis = RedisCluster(host="n1", port=6379)
redis.hset("wallet:7", "payment-1", "100")
assert sum(map(int, redis.hvals("wallet:7"))) <= 100, "credited twice"
