"""Uses every name and argument that release 0.3 added to the Python package."""

from __future__ import annotations

import dataclasses
import json
import socket
from collections.abc import Iterator

import pytest
from hypothesis import find

import rcsim
from rcsim import strategies


@pytest.fixture
def cluster() -> Iterator[rcsim.Cluster]:
    """A cluster with time on demand."""
    with rcsim.Cluster(speed=0, date="fixed", settings={"cluster-node-timeout": "1s"}) as started:
        started.until("replicas-attached")
        yield started


def _ask(cluster: rcsim.Cluster, command: bytes) -> bytes:
    with socket.create_connection((cluster.host, cluster.port), timeout=60) as connection:
        connection.sendall(command + b"\r\n")
        return connection.makefile("rb").readline().strip()


def test_values_are_built_by_position() -> None:
    """Test doubles of users build them, so a new field needs a default."""
    assert {"Activity", "LostWrite", "Rollout", "Step"} <= set(rcsim.__all__)
    lost = rcsim.LostWrite(key=b"k", command="SET", time=1, node="n1", cause="c", why="w", remedies=(), database=0)
    assert lost == rcsim.LostWrite(b"k", "SET", 1, "n1", "c", "w", (), 0)
    assert lost == rcsim.LostWrite.read({**dataclasses.asdict(lost), "key_hex": "6b", "at_ms": 1000})
    activity = rcsim.Activity(
        node="n1", connections=1, open_connections=2, commands={}, errors={}, topology_requests=3, lost_replies=4
    )
    assert activity == rcsim.Activity("n1", 1, 2, {}, {}, 3, 4) == rcsim.Activity.read(dataclasses.asdict(activity))
    assert rcsim.Step(says="s", service="full") == rcsim.Step("s", "full")


def test_nodes_go_down_and_return(cluster: rcsim.Cluster) -> None:
    """Also at other addresses."""
    for fault in (cluster.crash, cluster.stop, cluster.power_off):
        fault("n4", for_=1)
        cluster.advance(3)
        assert cluster.node("n4").alive
    cluster.reboot("n5", master_of=None, replica_of="b")
    cluster.cut(source="n1", target="n2", for_=0.1)
    port = cluster.node("n4").port
    cluster.crash("n4", "n5")
    cluster.start("n4", new_address=True)
    cluster.start("n5", old_address_of="n4")
    assert cluster.node("n5").port == port
    assert cluster.seed_address() == cluster.seed_address("n1") == cluster.seed_address(master_of="b")


def test_operations_change_the_cluster(cluster: rcsim.Cluster) -> None:
    """Each returns when it is done."""
    cluster.reshard(source="n1", target="n2", slots=1)
    cluster.move_slot(key="b", to="n2", half=True)
    cluster.move_slot(slot=3300, to="n2")
    cluster.advance(15)
    cluster.failover(master_of="b", mode="force")
    assert cluster.master_of("b").name == "n5"
    cluster.remove_node(node=cluster.add_node(replica_of="n1"))
    cluster.remove_shard(cluster.add_shard(), master_of=None)
    assert len(cluster.nodes()) == 6
    rollout = cluster.rollout("n4", wait=False, order="listed", away=1, min_ready="1s")
    assert not rollout.done()
    rollout.wait(within="5min")
    assert cluster.cli(arguments="-h n1 PING").strip() == "PONG"


def test_replies_and_connections_are_disturbed(cluster: rcsim.Cluster) -> None:
    """The activity counts it."""
    with pytest.warns(rcsim.NoEffectWarning):
        cluster.kill_connections("n2", master_of="b", replica_of="b", rst=True)
    with pytest.warns(rcsim.NoEffectWarning):
        cluster.truncate_replies("n2", master_of="b", replica_of="b")
    cluster.split_replies("n2", master_of="b", replica_of="b")
    cluster.drop_connections("n2", master_of="b", replica_of="b", after=1)
    cluster.inject_reply(reply="-TRYAGAIN later", node="n1", command="GET", key="b", nth=1, count=1)
    assert _ask(cluster, b"GET b") == b"-TRYAGAIN later"
    cluster.lose_reply(command="INCR", key="b", nth=1)
    assert _ask(cluster, b"INCR b") == b""
    assert cluster.activity()["n1"].lost_replies == 1
    cluster.announce_ipv6()
    assert b"::ffff:127.0.0.1" in _ask(cluster, b"GET a")


def test_a_lost_write_is_reported(cluster: rcsim.Cluster) -> None:
    """The order has more keys than the class."""
    cluster.advance(15)
    cluster.partition("n1", "guests")
    assert _ask(cluster, b"SET b 1") == b"+OK"
    cluster.until("promoted")
    cluster.heal()
    cluster.advance(15)
    assert [(it.key, it.node) for it in cluster.lost_writes()] == [(b"b", "n1")]
    assert {"key", "owner", "noticed_ms"} <= set(json.loads(cluster.order("lost-writes"))[0])


def test_faults_and_situations_are_drawn_and_played(cluster: rcsim.Cluster) -> None:
    """The strategies are for Hypothesis."""
    (name,) = find(strategies.situations(exclude=["idle"], seed_address=False, max_size=1), bool)
    assert name in cluster.situations()
    assert [step.service for step in cluster.situation(name="healthy", key="a")] == ["seamless"]
    kind: strategies.Kind = strategies.KINDS[0]
    (fault,) = find(strategies.faults(nodes=strategies.NODES[:1], kinds=[kind], longest_ms=100, max_size=1), bool)
    assert fault == strategies.Fault(kind="pause", node="n1", length_ms=100)
    fault.apply(cluster=cluster)
    strategies.Fault("crash", "n2", 5000).start(cluster=cluster)
    assert not cluster.node("n2").alive


@pytest.mark.parametrize("option", ["--rcsim-date=machine", "--override-ini=rcsim_date=real"])
def test_the_pytest_plugin_takes_a_date(pytester: pytest.Pytester, option: str) -> None:
    """As an option, a key of the configuration file, and an argument of the marker."""
    pytester.makepyfile("""
        import pytest

        @pytest.mark.redis_cluster(date="fixed", speed=0)
        def test_own(redis_cluster):
            assert len(redis_cluster.nodes()) == 6
    """)
    pytester.runpytest("--strict-config", option).assert_outcomes(passed=1)
