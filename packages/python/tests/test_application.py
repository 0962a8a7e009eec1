"""The tests that authors of applications write: lost writes, lost replies, rollouts, and their own clocks."""

from __future__ import annotations

import contextlib
import time
from typing import Any

import pytest
import redis
from hypothesis import find, settings
from redis.backoff import NoBackoff
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException
from redis.retry import Retry

import rcsim
from rcsim.strategies import Fault, faults

ERRORS = (redis.RedisError, RedisClusterException)
hurried = pytest.mark.redis_cluster(speed=20, date="machine")


def connect(cluster: rcsim.Cluster, **options: Any) -> RedisCluster:
    return RedisCluster(startup_nodes=[ClusterNode(**address) for address in cluster.startup_nodes], **options)


# ---- time ------------------------------------------------------------------------------------------------------------


@hurried
def test_a_deadline_keeps_its_meaning_after_a_failover(redis_cluster: rcsim.Cluster) -> None:
    client = connect(redis_cluster)
    redis_cluster.crash(master_of="order")
    redis_cluster.advance("20s")
    client.set("session", "x", exat=int(time.time()) + 10)
    assert client.get("session") == b"x"


@pytest.mark.redis_cluster(speed=0, date="real")
def test_a_deadline_works_with_time_on_demand(redis_cluster: rcsim.Cluster) -> None:
    client = connect(redis_cluster)
    client.set("session", "x", exat=int(time.time()) + 60)
    assert 0 < client.ttl("session") <= 60


@hurried
def test_a_retry_loop_meets_the_outage_and_its_lock_outlives_it(redis_cluster: rcsim.Cluster) -> None:
    client = connect(redis_cluster, retry=Retry(NoBackoff(), 0))
    client.set("{order}lock", "mine", ex=60)
    redis_cluster.advance("5min")
    redis_cluster.crash(master_of="order")
    errors, end = 0, time.monotonic() + 30
    while time.monotonic() < end:
        try:
            assert client.get("{order}lock") == b"mine"
            break
        except ERRORS:
            errors += 1
            time.sleep(0.02)
    assert errors > 0
    assert redis_cluster.events("promoted")


@hurried
def test_keys_and_blocking_reads_follow_the_clock_of_this_machine(redis_cluster: rcsim.Cluster) -> None:
    client = connect(redis_cluster)
    client.set("short", "x", px=200)
    began = time.monotonic()
    assert client.blpop("nothing", timeout=0.3) is None
    assert time.monotonic() - began >= 0.29
    assert client.get("short") is None


# ---- lost writes and replies -----------------------------------------------------------------------------------------


@pytest.mark.redis_cluster(speed=0)
def test_a_write_on_the_minority_side_is_lost_and_named(redis_cluster: rcsim.Cluster) -> None:
    client = connect(redis_cluster)
    client.set("order", "new")
    master = redis_cluster.master_of("order")
    redis_cluster.advance("1s")
    redis_cluster.partition(master, "guests")
    client.set("order", "paid")
    assert redis_cluster.lost_writes() == []
    redis_cluster.until("promoted")
    (lost,) = redis_cluster.lost_writes()
    assert (lost.key, lost.command, lost.node, lost.cause) == (b"order", "SET", master.name, "isolated-master")
    assert f"lose 1 write that {master.name} has acknowledged: SET order" in redis_cluster.story()


def test_a_retry_doubles_an_incr_whose_reply_was_lost(redis_cluster: rcsim.Cluster) -> None:
    client = connect(redis_cluster)
    redis_cluster.lose_reply("INCRBY")  # redis-py sends INCR as INCRBY
    assert client.incr("visits") == 2
    assert "send INCRBY visits again, so it is executed twice" in redis_cluster.story()
    assert redis_cluster.lost_writes() == []


def test_a_fault_waits_for_an_event(redis_cluster: rcsim.Cluster) -> None:
    redis_cluster.order({"when": {"event": "election-started"}, "crash": "it"})
    redis_cluster.crash("n1")
    with pytest.raises(rcsim.NotReachedError, match="n4"):
        redis_cluster.until("promoted", within="30s")
    assert not redis_cluster.node("n4").alive


# ---- operations ------------------------------------------------------------------------------------------------------


def test_restart_replaces_a_running_process_and_start_does_not(redis_cluster: rcsim.Cluster) -> None:
    def run_id() -> object:
        return redis.Redis(redis_cluster.host, redis_cluster.port).info("server")["run_id"]

    before = run_id()
    with pytest.warns(rcsim.NoEffectWarning):
        redis_cluster.start("n1")
    assert run_id() == before
    redis_cluster.restart("n1")
    assert run_id() != before
    before = run_id()
    redis_cluster.reboot("n1")
    assert run_id() != before


def test_a_cut_silences_one_node_for_another_until_it_is_healed(redis_cluster: rcsim.Cluster) -> None:
    redis_cluster.cut("n1", "n2")
    redis_cluster.until("pfail")
    assert {event.node for event in redis_cluster.events("pfail")} <= {"n1", "n2"}
    redis_cluster.heal()
    redis_cluster.until("cluster-ok")


def test_failovers_and_slot_moves_lose_nothing(redis_cluster: rcsim.Cluster) -> None:
    client = connect(redis_cluster)
    keys = [b"{b}\xff %d" % number for number in range(25)]
    client.mset(dict.fromkeys(keys, "x"))
    redis_cluster.failover(master_of="b")
    assert redis_cluster.master_of("b").name == "n4"
    redis_cluster.advance("1s")
    redis_cluster.move_slot(key="b", to="n3")
    redis_cluster.reshard("n2", "n3", 10)
    assert redis_cluster.master_of("b").name == "n3"
    assert sum(map(len, redis_cluster.node("n3").slots)) == 5461 + 11
    assert client.mget(keys) == [b"x"] * 25
    assert redis_cluster.lost_writes() == []


def test_a_failed_cli_gives_its_output(redis_cluster: rcsim.Cluster) -> None:
    assert "All 16384 slots covered" in redis_cluster.cli("--cluster check n1")
    redis_cluster.crash("n1")
    with pytest.raises(rcsim.OrderError, match="Connection refused"):
        redis_cluster.cli("--cluster check n1")


@hurried
def test_a_stream_worker_loses_no_job_in_a_rollout(redis_cluster: rcsim.Cluster) -> None:
    client = connect(redis_cluster)
    client.xgroup_create("jobs", "workers", mkstream=True)
    queued, finished = set(), set()

    def work() -> None:
        # "0" gives the jobs whose delivery or acknowledgement an error has interrupted.
        for position in ("0", ">"):
            node = client.get_node_from_key("jobs")
            reply = client.execute_command(
                "XREADGROUP", "GROUP", "workers", "me", "STREAMS", "jobs", position, target_nodes=node
            )
            for _, entries in reply:
                for entry, fields in entries:
                    finished.add(int(fields[b"job"]))
                    client.xack("jobs", "workers", entry)

    rollout = redis_cluster.rollout(order="failover-first", away="1s", ready="synced", wait=False)
    job = 0
    while not rollout.done():
        job += 1
        with contextlib.suppress(*ERRORS):
            client.xadd("jobs", {"job": job})
            queued.add(job)
            work()
    client.nodes_manager.initialize()
    work()
    assert len(redis_cluster.events("started")) == 6
    assert queued
    assert queued <= finished
    assert redis_cluster.lost_writes() == []


@pytest.mark.redis_cluster(speed=0)
def test_drawn_faults_shrink_to_the_one_that_causes_a_failover(redis_cluster: rcsim.Cluster) -> None:
    def causes_a_failover(drawn: list[Fault]) -> bool:
        redis_cluster.reset()
        for fault in drawn:
            fault.apply(redis_cluster)
        return bool(redis_cluster.events("promoted"))

    (fault,) = find(faults(), causes_a_failover, settings=settings(derandomize=True, database=None, deadline=None))
    assert (fault.kind, fault.node) == ("pause", "n1")
    assert 5000 < fault.length_ms < 10_000
