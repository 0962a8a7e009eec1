"""Usage: load.py threads|asyncio|glide SECONDS.

Eight workers share a client, and make about 80 requests a second. Fails if a worker's last request fails.
"""

import asyncio
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor

WORKERS = 8
MEAN_PAUSE_S = 0.1
HOST, PORT = os.environ["RCSIM_NODES"].split(",")[1].split(":")
END = time.monotonic() + float(sys.argv[2])
outcomes: Counter[str] = Counter()


def with_threads() -> list[str]:
    """Runs the load with redis-py, and returns the last outcome of each thread."""
    from redis import RedisCluster

    client = RedisCluster(host=HOST, port=int(PORT), socket_timeout=0.5, socket_connect_timeout=0.5)

    def work(_: int) -> str:
        outcome = "ok"
        while time.monotonic() < END:
            try:
                client.incr(f"key{random.randrange(50)}")
                outcome = "ok"
            except Exception as error:
                outcome = type(error).__name__
            outcomes[outcome] += 1
            time.sleep(random.uniform(0, 2 * MEAN_PAUSE_S))
        return outcome

    with ThreadPoolExecutor(WORKERS) as pool:
        return list(pool.map(work, range(WORKERS)))


async def with_tasks(increment: Callable[[str], Awaitable[object]]) -> list[str]:
    """Runs the load, and returns the last outcome of each task."""

    async def work() -> str:
        outcome = "ok"
        while time.monotonic() < END:
            try:
                await increment(f"key{random.randrange(50)}")
                outcome = "ok"
            except Exception as error:
                outcome = type(error).__name__
            outcomes[outcome] += 1
            await asyncio.sleep(random.uniform(0, 2 * MEAN_PAUSE_S))
        return outcome

    return await asyncio.gather(*(work() for _ in range(WORKERS)))


async def with_asyncio() -> list[str]:
    """Uses the asyncio client of redis-py."""
    from redis.asyncio import RedisCluster

    async with RedisCluster(host=HOST, port=int(PORT), socket_timeout=0.5, socket_connect_timeout=0.5) as client:
        return await with_tasks(client.incr)


async def with_glide() -> list[str]:
    """Uses valkey-glide, whose core is native code."""
    from glide import GlideClusterClient, GlideClusterClientConfiguration, NodeAddress

    client = await GlideClusterClient.create(GlideClusterClientConfiguration([NodeAddress(HOST, int(PORT))]))
    return await with_tasks(client.incr)


kind = sys.argv[1]
last = with_threads() if kind == "threads" else asyncio.run({"asyncio": with_asyncio, "glide": with_glide}[kind]())
# The other values differ between two runs unless the clock, the heap and all randomness follow from the seed.
print(dict(outcomes), time.time(), hash("x"), hex(id(last)), os.urandom(4).hex())
sys.exit(set(last) != {"ok"})
