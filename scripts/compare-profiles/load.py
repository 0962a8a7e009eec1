"""Usage: load.py redis-py|valkey-glide|redis-cli RATE SECONDS.

Starts RATE increments a second with a library's default settings, and prints when each began and how it ended.
"""

import asyncio
import os
import random
import subprocess
import sys
import threading
import time
from collections.abc import Callable

LIBRARY, RATE, SECONDS = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
NODES = [(host, int(port)) for host, port in (node.split(":") for node in os.environ["RCSIM_NODES"].split(","))]
START = time.monotonic()


def note(word: str, number: int) -> None:
    """Prints one line of the log that compare-profiles.py reads."""
    os.write(1, f"request {number} {word} {time.monotonic() - START:.3f}\n".encode())


def key() -> str:
    """Picks one of the 100 keys of a simulated client."""
    return f"app:{random.randrange(100)}"


def time_until(number: int) -> float:
    """Returns the seconds until a request is due."""
    return max(0.0, START + number / RATE - time.monotonic())


def at_the_rate(begin: Callable[[int], object]) -> None:
    """Begins each request when it is due."""
    for number in range(RATE * SECONDS):
        note("began", number)
        begin(number)
        time.sleep(time_until(number + 1))


def with_redis_py() -> None:
    """Gives each request a thread, as a web server would."""
    from redis.cluster import ClusterNode, RedisCluster

    nodes = [ClusterNode(host, port) for host, port in NODES]  # type: ignore[no-untyped-call]
    client = RedisCluster(startup_nodes=nodes)

    def request(number: int) -> None:
        try:
            client.incr(key())
            note("served", number)
        except Exception:
            note("failed", number)

    at_the_rate(lambda number: threading.Thread(target=request, args=[number]).start())


async def with_glide() -> None:
    """Gives each request a task."""
    from glide import GlideClusterClient, GlideClusterClientConfiguration, NodeAddress

    addresses = [NodeAddress(host, port) for host, port in NODES]
    client = await GlideClusterClient.create(GlideClusterClientConfiguration(addresses))

    async def request(number: int) -> None:
        try:
            await client.incr(key())
            note("served", number)
        except Exception:
            note("failed", number)

    tasks = []
    for number in range(RATE * SECONDS):
        note("began", number)
        tasks.append(asyncio.create_task(request(number)))
        await asyncio.sleep(time_until(number + 1))
    os._exit(0)


def with_redis_cli() -> None:
    """Types the commands into one redis-cli, which works through them in turn."""
    host, port = NODES[0]
    command = ["redis-cli", "-c", "--no-raw", "-h", host, "-p", str(port)]
    tool = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    commands, output = tool.stdin, tool.stdout
    assert commands
    assert output

    def read() -> None:
        replies = (line for line in output if line.startswith((b"(integer)", b"(error)", b"Error", b"Could not")))
        for number, reply in enumerate(replies):
            note("served" if reply.startswith(b"(integer)") else "failed", number)

    threading.Thread(target=read).start()
    at_the_rate(lambda _: os.write(commands.fileno(), f"INCR {key()}\n".encode()))


if LIBRARY == "valkey-glide":
    asyncio.run(with_glide())
else:
    {"redis-py": with_redis_py, "redis-cli": with_redis_cli}[LIBRARY]()
# Requests that still wait must not keep the program alive.
os._exit(0)
