"""Brings a replaced pod back into the cluster. With the argument `hasty`, it forgets a dead master at once."""

import json
import sys
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

# A line of CLUSTER NODES has this many words before its slots.
COLUMNS = 8
WAITS_FOR_FAILOVER = "hasty" not in sys.argv


def ask(host: str, command: str) -> str:
    """The reply to a command, which is empty if that has failed."""
    server = redis.Connection(host, socket_timeout=1, socket_connect_timeout=1, retry=Retry(NoBackoff(), 0))
    try:
        server.send_command(*command.split())
        return bytes(server.read_response()).decode()
    except redis.RedisError:
        return ""
    finally:
        server.disconnect()


def reconcile() -> None:
    """Acts only while every pod answers."""
    hosts = [pod["host"] for pod in json.loads(ask("rcsim", "RCSIM nodes"))["nodes"]]
    views = [[line.split() for line in ask(host, "CLUSTER NODES").splitlines()] for host in hosts]
    if not all(views):
        return
    own = [row for view in views for row in view if "myself" in row[2]]
    owners = {row[0] for view in views for row in view if len(row) > COLUMNS}

    for index, (host, view) in enumerate(zip(hosts, views, strict=True)):
        partner = (index + len(hosts) // 2) % len(hosts)
        if len(view) == 1:
            ask(host, f"CLUSTER MEET {hosts[partner]} 6379")
        elif own[index][3] == "-" and len(own[index]) == COLUMNS and len(own[partner]) > COLUMNS:
            ask(host, f"CLUSTER REPLICATE {own[partner][0]}")
        for row in view:
            is_gone = "handshake" not in row[2] and all(it[0] != row[0] for it in own)
            if is_gone and not (WAITS_FOR_FAILOVER and row[0] in owners):
                ask(host, f"CLUSTER FORGET {row[0]}")


while True:
    reconcile()
    time.sleep(1)
