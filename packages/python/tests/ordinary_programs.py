"""Five common uses of Redis. Each call is one step, on keys with one hash tag, and returns what the program sees."""

from redis.cluster import RedisCluster

RATE_LIMITER = """
local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('EXPIRE', KEYS[1], 3600) end
return {count, count <= tonumber(ARGV[1])}
"""


def sessions(client: RedisCluster, tag: str, step: int) -> object:
    key = f"session:{tag}"
    client.hset(key, mapping={"user": "ada", "page": step})
    client.hincrby(key, "visits")
    return client.expire(key, 3600, nx=True), client.hgetall(key)


def rate_limiter(client: RedisCluster, tag: str, step: int) -> object:
    # A promoted replica answers NOSCRIPT, at which the library loads the script again.
    return client.register_script(RATE_LIMITER)(keys=[f"requests:{tag}"], args=[3])


def leaderboard(client: RedisCluster, tag: str, step: int) -> object:
    key = f"scores:{tag}"
    client.zincrby(key, step + 0.5, f"player-{step % 3}")
    return client.zrevrank(key, "player-1"), client.zrevrange(key, 0, 2, withscores=True)


def stream_queue(client: RedisCluster, tag: str, step: int) -> object:
    key = f"orders:{tag}"
    if not client.exists(key):
        client.xgroup_create(key, "workers", mkstream=True)
    entry = client.xadd(key, {"order": step}, id=f"{step}-1")
    delivered = client.xreadgroup("workers", "first", {key: ">"}, block=1000)
    # The others stay pending, also on a new master.
    if step % 2:
        client.xack(key, "workers", entry)
    return delivered, client.xpending(key, "workers")


def list_queue(client: RedisCluster, tag: str, step: int) -> object:
    key = f"jobs:{tag}"
    client.rpush(key, f"print-{step}", f"mail-{step}")
    return client.blpop([key], timeout=1), client.llen(key)


def idle_stream_worker(client: RedisCluster, tag: str, step: int) -> object:
    return client.xreadgroup("workers", "second", {f"orders:{tag}": ">"}, block=60_000)


def idle_list_worker(client: RedisCluster, tag: str, step: int) -> object:
    return client.blpop([f"urgent:{tag}"], timeout=60)


PROGRAMS = [sessions, rate_limiter, leaderboard, stream_queue, list_queue]
# They block, because their queues are empty.
IDLE_WORKERS = [idle_stream_worker, idle_list_worker]
