"""`lost_writes()` against what a client reads back after drawn writes and faults.

Every write adds one element that no other write adds, so the missing elements are the lost writes.
RCSIM_LOSS_SEEDS=500 draws more runs.
"""

from __future__ import annotations

import contextlib
import os
import random
from collections import Counter

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

import rcsim

SEEDS = int(os.environ.get("RCSIM_LOSS_SEEDS", "8"))
# For each type: the command that adds an element, and the command that reads all.
TYPES = {
    "list": ("RPUSH {key} {element}", "LRANGE {key} 0 -1"),
    "set": ("SADD {key} {element}", "SMEMBERS {key}"),
    "hash": ("HSET {key} {element} x", "HKEYS {key}"),
    "zset": ("ZADD {key} 1 {element}", "ZRANGE {key} 0 -1"),
    "stream": ("XADD {key} * job {element}", "XRANGE {key} - +"),
    "string": ("APPEND {key} {element}", "GET {key}"),
}
KEYS = [f"{{{tag}}}{kind}" for tag in "abc" for kind in TYPES]


def ask(cluster: rcsim.Cluster, node: rcsim.Node, line: str, asking: bool = False) -> object:
    """Sends a command on a new connection, and follows ASK."""
    connection = redis.Connection(host=node.host, port=node.port, retry=Retry(NoBackoff(), 0), protocol=2)
    try:
        for words in ([["ASKING"]] if asking else []) + [line.split()]:
            connection.send_command(*words)
            reply = connection.read_response()
    except redis.exceptions.MovedError:
        raise
    except redis.exceptions.AskError as redirection:
        return ask(cluster, next(it for it in cluster.nodes() if it.port == redirection.port), line, asking=True)
    finally:
        connection.disconnect()
    return reply


def draw_fault(cluster: rcsim.Cluster, draw: random.Random) -> str | None:
    """Begins a fault. Returns the node that alone is reachable for clients, if there is one."""
    node, length = draw.choice(cluster.nodes()).name, f"{draw.randint(1, 40) * 100}ms"
    kind = draw.choice(["minority", "minority", "crash", "power-off", "cut", "failover", "move"])
    with contextlib.suppress(rcsim.OrderError):
        if kind == "minority":
            cluster.order({"partition": [[node, "guests"], ["*"]]})
            return node
        if kind == "cut":
            cluster.order({"cut": {"from": node, "to": "replicas"}, "for": length})
        elif kind == "failover":
            cluster.order(f"failover {node} {draw.choice(['', 'force', 'takeover'])}")
        elif kind == "move":
            cluster.order(f"move-slot {rcsim.key_slot(draw.choice(KEYS))} {node}")
        else:
            cluster.order({kind: node, "for": length})
    return None


@pytest.mark.parametrize("seed", range(SEEDS))
def test_the_lost_writes_are_the_elements_that_cannot_be_read(seed: int) -> None:
    draw = random.Random(seed)
    settings = {"cluster-node-timeout": "1s", "appendonly": draw.choice(["yes", "no"]), "repl-diskless-sync-delay": 0}
    acknowledged: list[tuple[str, str]] = []
    with rcsim.Cluster(settings=settings, speed=0, seed=seed, version=draw.choice(["redis-7.0", "valkey-9.1"])) as it:
        for fault in range(4):
            alone = draw_fault(it, draw)
            for number in range(12):
                key, element = draw.choice(KEYS), f"<{fault}-{number}>"
                for node in (node for node in it.nodes() if node.owns(key) and alone in (None, node.name)):
                    with contextlib.suppress(redis.RedisError):
                        ask(it, node, TYPES[key[3:]][0].format(key=key, element=element))
                        acknowledged.append((key, element))
                    break
                it.advance(draw.choice([0, 0, 0.1, 0.8]))
            it.order("heal")
            it.advance(draw.choice([0.5, 5]))
        it.advance(30)
        it.until("slots-covered")
        stored = {key: str(ask(it, it.master_of(key), TYPES[key[3:]][1].format(key=key))) for key in KEYS}
        missing = Counter(key for key, element in acknowledged if element not in stored[key])
        assert Counter(write.key.decode() for write in it.lost_writes()) == missing
