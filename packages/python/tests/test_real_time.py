"""Faults that are held while an application works, and the warnings when it has met none or has lost track of time."""

from __future__ import annotations

import socket
import threading
from contextlib import ExitStack
from pathlib import Path

import pytest
import redis
from redis.cluster import RedisCluster

import rcsim


@pytest.mark.redis_cluster(settings={"cluster-node-timeout": "400ms"})
def test_work_that_stalls_behind_a_hung_master_fails_before_that_returns(redis_cluster: rcsim.Cluster) -> None:
    release = threading.Event()

    def work() -> None:
        if not redis_cluster.node("n1").alive:
            release.wait()

    with pytest.raises(rcsim.NotReachedError, match="2 s after a replica replaces n1"):
        redis_cluster.play("master-hangs", work, within=2)
    release.set()


@pytest.mark.redis_cluster(settings={"cluster-node-timeout": "400ms"})
def test_work_meets_a_half_moved_slot(redis_cluster: rcsim.Cluster) -> None:
    client = RedisCluster(host=redis_cluster.host, port=redis_cluster.port)
    redis_cluster.play("slot-half-moved", lambda: client.get("b"))
    assert redis_cluster.activity()["n1"].errors["ASK"] > 0
    assert redis_cluster.warnings() == []


def test_a_lock_with_two_holders_comes_with_a_warning() -> None:
    cluster = rcsim.Cluster(speed=0)
    client = redis.Redis(cluster.host, cluster.port, socket_timeout=None)
    for _ in range(2):
        assert client.lock("b", timeout=8).acquire(blocking=False)
        client.blpop("{b}jobs", 9)
    with pytest.warns(rcsim.InconclusiveWarning, match="two holders"):
        cluster.close()


def test_only_the_test_that_met_no_fault_gets_the_warning(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("""
        import redis

        def test_elsewhere(redis_cluster):
            redis_cluster.crash("n5")
            redis.Redis(redis_cluster.host, redis_cluster.port).set("b", 1)

        def test_next(redis_cluster):
            pass
    """)
    result = pytester.runpytest()
    result.stdout.fnmatch_lines(["*::test_elsewhere", "*InconclusiveWarning: the application met no fault*"])
    result.stdout.no_fnmatch_line("*::test_next")


@pytest.mark.parametrize(("limit", "last"), [("-Sn", b"+PONG"), ("-n", b"-ERR max number of clients reached")])
def test_a_limit_on_descriptors_is_raised_or_else_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, limit: str, last: bytes
) -> None:
    script = tmp_path / "rcsim"
    script.write_text(f'#!/bin/sh\nulimit {limit} 64\nexec "{rcsim.find_binary()}" "$@"\n')
    script.chmod(0o755)
    monkeypatch.setenv("RCSIM_BINARY", str(script))
    with rcsim.Cluster() as cluster, ExitStack() as connections:
        for _ in range(70):
            connection = connections.enter_context(socket.create_connection((cluster.host, cluster.port), 60))
            connection.sendall(b"PING\r\n")
            reply = connection.recv(99)
        assert reply.strip() == last
        assert any("ulimit -n" in it for it in cluster.warnings()) == (limit == "-n")


def test_a_taken_port_gets_a_remedy(redis_cluster: rcsim.Cluster) -> None:
    with pytest.raises(rcsim.ServerError, match="any free ports with port 0"):
        rcsim.Cluster(port=min(it["port"] for it in redis_cluster.startup_nodes))
