"""Ordinary programs see the same results and errors when a master is killed, on rcsim and on six real servers.

Settings hold the cluster in each phase of the failover until all programs have run, so no result depends on timing.
"""

from __future__ import annotations

import contextlib
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from pathlib import Path

import pytest
import redis
from ordinary_programs import IDLE_WORKERS, PROGRAMS
from redis.backoff import NoBackoff
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException
from redis.retry import Retry

import rcsim

HOST = "127.0.0.1"
# Hash tags of the first master, which is killed, and of the third.
HIT, SPARED = "{b}", "{a}"
SHORT_TIMEOUT, LONG_TIMEOUT = 1000, 20_000
SETTINGS = {
    "cluster-node-timeout": SHORT_TIMEOUT,
    "cluster-replica-no-failover": "yes",
    "cluster-replica-validity-factor": 0,
    "repl-diskless-sync-delay": 0,
}
# Without retries the programs see every error.
OPTIONS = {"decode_responses": True, "socket_timeout": 60, "retry": Retry(NoBackoff(), 0)}

# The result or the class of the error, by phase, program and hash tag.
Results = dict[tuple[str, str, str], object]


@pytest.mark.skipif(not shutil.which("redis-server"), reason="the control needs redis-server")
def test_programs_see_a_killed_master_as_on_a_real_cluster(tmp_path: Path) -> None:
    with rcsim.Cluster(settings=SETTINGS) as cluster, real_cluster(tmp_path) as servers, ThreadPoolExecutor() as pool:
        control = pool.submit(run_through_failover, list(servers), next(iter(servers.values())).kill)
        simulated = run_through_failover([node.port for node in cluster.nodes()], lambda: cluster.crash("n1"))
        real = control.result()
    assert simulated == real
    for (phase, program, tag), result in real.items():
        fails = phase in ("blocked", "down") or (phase, tag) == ("unnoticed", HIT)
        assert isinstance(result, type) == fails, (phase, program, tag, result)
    assert real["after", "sessions", HIT] == (False, {"user": "ada", "page": "5", "visits": "3"})


def run_through_failover(ports: list[int], kill_first: Callable[[], None]) -> Results:
    master, *others = nodes = [redis.Redis(HOST, port, **OPTIONS) for port in ports]
    wait_until("the cluster is complete", lambda: all(is_complete(node) for node in nodes))
    configure(nodes, "cluster-node-timeout", LONG_TIMEOUT)
    wait_for_state(nodes, "ok")
    startup = [(HOST, port) for port in ports]
    clients = {
        (program, tag): RedisCluster(startup_nodes=[ClusterNode(*address) for address in startup], **OPTIONS)
        for program in PROGRAMS + IDLE_WORKERS
        for tag in (HIT, SPARED)
    }
    results: Results = {}

    def attempt(phase: str, program: Callable[..., object], tag: str, step: int) -> None:
        client = clients[program, tag]
        # redis-py asks its default node for the keys of XREADGROUP. Its own choice may be the dead one.
        client.set_default_node(client.get_node(HOST, ports[2]))
        try:
            results[phase, program.__name__, tag] = program(client, tag, step)
        except (redis.RedisError, RedisClusterException) as error:
            results[phase, program.__name__, tag] = type(error)

    def run_all(phase: str, step: int) -> None:
        for program in PROGRAMS:
            for tag in (HIT, SPARED):
                attempt(phase, program, tag, step)

    run_all("first", 1)
    run_all("before", 2)
    with ThreadPoolExecutor(len(IDLE_WORKERS)) as pool:
        workers = [pool.submit(attempt, "blocked", worker, HIT, 0) for worker in IDLE_WORKERS]
        wait_until("the workers block", lambda: master.info("clients")["blocked_clients"] == len(workers))
        master.set(f"last:{HIT}", 1)
        wait_until("the replica has all writes", lambda: master.wait(1, 1000) == 1)
        kill_first()
        for worker in workers:
            worker.result()
    run_all("unnoticed", 3)

    configure(others, "cluster-node-timeout", SHORT_TIMEOUT)
    wait_until("the master has failed", lambda: all("fail" in flags(node, ports[0]) for node in others))
    configure(others, "cluster-node-timeout", LONG_TIMEOUT)
    wait_for_state(others, "fail")
    run_all("down", 4)

    heirs = [node for node in others if node.info("replication").get("master_port") == ports[0]]
    configure(heirs, "cluster-replica-no-failover", "no")
    wait_for_state(others, "ok")
    for (_, tag), client in clients.items():
        wait_until("the client has the new map", lambda client=client, tag=tag: client.exists(tag) == 0)
    run_all("after", 5)
    run_all("last", 6)
    return results


@contextlib.contextmanager
def real_cluster(folder: Path) -> Iterator[dict[int, subprocess.Popen[bytes]]]:
    """Three masters with a replica each, by port."""
    servers = {}
    try:
        for port in islice(filter(is_free, range(21500, 22000)), 6):
            (folder / str(port)).mkdir()
            settings = {**SETTINGS, "bind": HOST, "port": port, "cluster-enabled": "yes", "logfile": "log"}
            words = [word for name, value in settings.items() for word in (f"--{name}", str(value))]
            servers[port] = subprocess.Popen(["redis-server", *words], cwd=folder / str(port))
            wait_until("the server answers", redis.Redis(HOST, port, **OPTIONS).ping)
        create = ["redis-cli", "--cluster", "create", *(f"{HOST}:{port}" for port in servers)]
        subprocess.run([*create, "--cluster-replicas", "1", "--cluster-yes"], check=True, timeout=120)
        yield servers
    finally:
        for server in servers.values():
            server.kill()
            server.wait()


def is_free(port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_server((HOST, port)), socket.create_server((HOST, port + 10000)):
        return True
    return False


def is_complete(node: redis.Redis) -> bool:
    replicas = sum("slave" in peer["flags"] for peer in node.cluster("nodes").values())
    return replicas == 3 and node.info("replication").get("master_link_status", "up") == "up"


def flags(node: redis.Redis, port: int) -> list[str]:
    return node.cluster("nodes")[f"{HOST}:{port}"]["flags"].split(",")


def configure(nodes: list[redis.Redis], name: str, value: object) -> None:
    for node in nodes:
        node.config_set(name, value)


def wait_for_state(nodes: list[redis.Redis], state: str) -> None:
    wait_until(f"cluster_state:{state}", lambda: all(node.cluster("info")["cluster_state"] == state for node in nodes))


def wait_until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + 120
    while time.monotonic() < end:
        with contextlib.suppress(redis.ConnectionError):
            if holds():
                return
        time.sleep(0.02)
    pytest.fail(f"not within two minutes: {what}")
