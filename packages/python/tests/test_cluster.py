"""What a cluster does for a test, seen by redis-py and valkey-py."""

import asyncio
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

import pytest
import redis.asyncio.cluster
from redis.cluster import ClusterNode, RedisCluster
from valkey.cluster import ValkeyCluster

import rcsim

# Most of these tests look at the cluster, and have no application that could meet their faults.
pytestmark = pytest.mark.filterwarnings("ignore::rcsim.InconclusiveWarning")


@pytest.fixture
def client(redis_cluster: rcsim.Cluster) -> Iterator[RedisCluster]:
    with RedisCluster(host=redis_cluster.host, port=redis_cluster.port) as client:
        yield client


@pytest.mark.parametrize("library", [RedisCluster, ValkeyCluster])
def test_a_client_finds_the_new_master(redis_cluster: rcsim.Cluster, library: type[RedisCluster]) -> None:
    client = library(host=redis_cluster.host, port=redis_cluster.port)
    client.set("order", "paid")
    redis_cluster.crash(master_of="order")
    redis_cluster.advance("20s")
    assert client.get("order") == b"paid"


def test_an_asynchronous_client_uses_the_same_cluster(redis_cluster: rcsim.Cluster) -> None:
    async def shop() -> object:
        async with redis.asyncio.cluster.RedisCluster.from_url(redis_cluster.url) as client:
            await client.set("order", "paid")
            redis_cluster.crash(master_of="order")
            redis_cluster.until("promoted")
            return await client.get("order")

    assert asyncio.run(shop()) == b"paid"


KEYS = [
    "order",
    "an order",
    "{user}:1",
    "a{}b",
    "{open",
    "\"quoted\" 'twice'",
    "Schlüssel ключ",
    b"\x00\xff {\r\n}",
    "",
]


@pytest.mark.parametrize("key", KEYS)
def test_a_key_arrives_unchanged(redis_cluster: rcsim.Cluster, client: RedisCluster, key: rcsim.Key) -> None:
    client.set(key, "1")
    assert rcsim.key_slot(key) == client.keyslot(key)
    master = redis_cluster.master_of(key)
    direct = redis.Redis(port=master.port)
    assert direct.exists(key) == 1
    redis_cluster.crash(master_of=key)
    assert alive(redis_cluster) == {"n1", "n2", "n3", "n4", "n5", "n6"} - {master.name}
    with pytest.raises(rcsim.OrderError, match="no living node has slot"):
        redis_cluster.master_of(key)


def test_nodes_are_objects(redis_cluster: rcsim.Cluster) -> None:
    nodes = redis_cluster.nodes()
    assert [node.name for node in nodes] == ["n1", "n2", "n3", "n4", "n5", "n6"]
    first, fourth = nodes[0], redis_cluster.node("n4")
    assert (first.host, first.port) == (redis_cluster.host, redis_cluster.port)
    assert (first.role, first.master, first.slots, first.alive) == ("master", None, (range(5461),), True)
    assert (fourth.role, fourth.master, fourth.slots) == ("replica", "n1", ())
    assert sum(len(slots) for node in nodes for slots in node.slots) == 16384
    with pytest.raises(rcsim.OrderError, match="the nodes are n1, n2"):
        redis_cluster.node("n9")


def test_a_client_starts_at_any_node(redis_cluster: rcsim.Cluster) -> None:
    redis_cluster.crash("n1")
    nodes = [ClusterNode(**address) for address in redis_cluster.startup_nodes]
    redis_cluster.until("promoted")
    assert RedisCluster(startup_nodes=nodes).set("order", "paid")


def alive(cluster: rcsim.Cluster) -> set[str]:
    return {node.name for node in cluster.nodes() if node.alive}


def test_processes_end_and_start_again(redis_cluster: rcsim.Cluster) -> None:
    everyone = alive(redis_cluster)
    for end in (redis_cluster.crash, redis_cluster.stop, redis_cluster.power_off):
        end("replicas")
        redis_cluster.advance(timedelta(seconds=1))
        assert alive(redis_cluster) == {"n1", "n2", "n3"}
        redis_cluster.restart("n4", "n5", "n6")
        redis_cluster.advance(5)
        assert alive(redis_cluster) == everyone


def test_a_replica_is_meant_by_a_key(redis_cluster: rcsim.Cluster) -> None:
    before = {node.name: node for node in redis_cluster.nodes()}
    redis_cluster.crash(replica_of="order")
    (dead,) = [node for node in redis_cluster.nodes() if not node.alive]
    assert before[dead.name].master == redis_cluster.master_of("order").name


def test_a_paused_process_goes_on(redis_cluster: rcsim.Cluster) -> None:
    n1 = redis_cluster.node("n1")
    redis_cluster.pause(n1)
    assert not redis_cluster.node("n1").alive
    redis_cluster.resume(n1)
    assert redis_cluster.node("n1").alive
    redis_cluster.pause("n1", for_="2s")
    redis_cluster.advance("3s")
    assert redis_cluster.node("n1").alive


def test_a_partition_ends(redis_cluster: rcsim.Cluster) -> None:
    redis_cluster.partition(master_of="order")
    redis_cluster.until("promoted", within="30s")
    redis_cluster.heal()
    redis_cluster.until("reconfigured")
    redis_cluster.partition("n2", for_=0.5)
    redis_cluster.advance(1)
    assert redis_cluster.events("fault-ended")[-1].details == {"fault": "partition-2"}


def test_an_order_is_text_or_an_entry_of_a_timeline(redis_cluster: rcsim.Cluster) -> None:
    assert "ADVANCE" in redis_cluster.order("help")
    assert redis_cluster.order("crash n1") == "OK"
    assert redis_cluster.order({"slow": {"node": "n2", "loop": "80ms"}}) == "OK"
    assert [event.details["fault"] for event in redis_cluster.events("fault-started")] == ["crash-1", "slow-1"]


@pytest.mark.redis_cluster(speed=0)
def test_time_passes(redis_cluster: rcsim.Cluster) -> None:
    before = redis_cluster.time()
    redis_cluster.advance("1min")
    assert 60 <= redis_cluster.time() - before < 70


def test_a_refused_order_says_why(redis_cluster: rcsim.Cluster) -> None:
    with pytest.raises(rcsim.OrderError, match='there is no node or client "n9"; the nodes are n1 to n6'):
        redis_cluster.crash("n9")
    with pytest.raises(rcsim.OrderError, match='did you mean "promoted"'):
        redis_cluster.until("promotd")
    with pytest.raises(rcsim.NotReachedError, match="promoted was not reached within 2s"):
        redis_cluster.until("promoted", within="2s")
    with pytest.raises(TypeError, match="name a node"):
        redis_cluster.crash()
    redis_cluster.crash("n1")
    with pytest.warns(rcsim.NoEffectWarning, match="n1 is down already") as warned:
        redis_cluster.crash("n1")
    assert warned[0].filename == __file__


@pytest.mark.redis_cluster(speed=0)
def test_a_reset_forgets_everything(redis_cluster: rcsim.Cluster, client: RedisCluster) -> None:
    client.set("order", "paid")
    redis_cluster.crash("n1")
    redis_cluster.advance("5s")
    redis_cluster.reset()
    assert redis_cluster.events() == []
    assert client.get("order") is None
    assert redis_cluster.time() < 5


def test_the_story_is_told_in_sentences(redis_cluster: rcsim.Cluster) -> None:
    redis_cluster.crash("n1")
    redis_cluster.until("promoted")
    lines = redis_cluster.story().splitlines()
    assert "n1" in lines[0]
    assert "is killed (kill -9)" in lines[0]
    (promoted,) = redis_cluster.events("promoted")
    assert (promoted.node, promoted.details["old_master"]) == ("n4", "n1")
    assert 0 < promoted.time < 30


def test_a_cluster_has_the_shape_that_is_asked_for() -> None:
    settings = {"cluster-node-timeout": "1s"}
    with rcsim.Cluster(masters=5, replicas=2, version="valkey-8.1", settings=settings, seed=7) as cluster:
        assert [node.role for node in cluster.nodes()] == ["master"] * 5 + ["replica"] * 10
        n1 = redis.Redis(port=cluster.port)
        assert n1.config_get("cluster-node-timeout") == {"cluster-node-timeout": "1000"}
        assert n1.info("server")["server_name"] == "valkey"


def test_a_cluster_may_have_one_node() -> None:
    with rcsim.Cluster(masters=1, replicas=0) as cluster:
        assert RedisCluster(host=cluster.host, port=cluster.port).set("order", "paid")
        with pytest.warns(rcsim.NoEffectWarning, match="nothing has changed"):
            cluster.crash("replicas")


def test_a_scenario_is_a_name_a_file_or_a_dict(tmp_path: Path) -> None:
    scenario = {"name": "one after the other", "timeline": [{"at": "2s", "crash": "n2"}]}
    file = tmp_path / "my scenario.json"
    file.write_text('{ "name": "two", "cluster": { "masters": 4 } }', encoding="utf-8")
    with rcsim.Cluster(scenario, speed=0) as cluster:
        cluster.until("crashed")
        assert not cluster.node("n2").alive
    with rcsim.Cluster(file) as cluster:
        assert len(cluster.nodes()) == 8
    with rcsim.Cluster("lessons/kill-a-master", speed=0) as cluster:
        cluster.until("promoted")


def test_with_time_on_demand_runs_are_alike() -> None:
    def run() -> list[rcsim.Event]:
        with rcsim.Cluster(speed=0, seed=3) as cluster:
            cluster.crash("n1")
            cluster.until("promoted")
            return cluster.events()

    first = run()
    assert first
    assert first == run()


def test_what_cannot_start_says_why() -> None:
    with pytest.raises(rcsim.ServerError, match=r"exit status 2[\s\S]*no-such-scenario"):
        rcsim.Cluster("no-such-scenario")
    with pytest.raises(rcsim.ServerError, match="unknown key"):
        rcsim.Cluster({"name": "wrong", "clutser": {}})


def test_a_dead_server_leaves_its_last_words() -> None:
    cluster = rcsim.Cluster()
    cluster._server._process.kill()
    with pytest.raises(rcsim.ServerError, match=r"has ended before it answered `RCSIM .*crash.*SIGKILL"):
        cluster.crash("n1")
    cluster.close()
    with pytest.raises(rcsim.ServerError, match="the cluster is closed"):
        cluster.reset()


def is_listening(port: int) -> bool:
    with socket.socket() as one:
        return one.connect_ex(("127.0.0.1", port)) == 0


def test_no_server_outlives_a_process_that_was_killed() -> None:
    code = "import rcsim, time; cluster = rcsim.Cluster(); print(cluster.port, flush=True); time.sleep(60)"
    process = subprocess.Popen([sys.executable, "-c", code], stdout=subprocess.PIPE)
    port = int(process.stdout.readline())
    assert is_listening(port)
    os.kill(process.pid, signal.SIGKILL)
    process.communicate()
    for _ in range(6000):
        if not is_listening(port):
            return
        time.sleep(0.01)
    pytest.fail("the server still listens")


@pytest.mark.skipif(sys.version_info < (3, 11), reason="exceptions take notes since Python 3.11")
def test_an_exception_takes_the_story_with_it() -> None:
    def fail() -> None:
        with rcsim.Cluster() as cluster:
            cluster.crash("n3")
            raise LookupError("order")

    with pytest.raises(LookupError) as caught:
        fail()
    assert "n3  is killed" in caught.value.__notes__[0]


def test_the_command_is_installed() -> None:
    for command in ([rcsim.find_binary()], [sys.executable, "-m", "rcsim"]):
        done = subprocess.run([*command, "--version"], capture_output=True, text=True, check=True)
        assert done.stdout.startswith("rcsim ")


def test_addresses_follow_nodes_that_move_join_and_leave(redis_cluster: rcsim.Cluster) -> None:
    cluster, first = redis_cluster, redis_cluster.startup_nodes
    cluster.crash("n1")
    cluster.start("n1", new_address=True)
    assert first[0]["port"] != cluster.port == cluster.node("n1").port
    cluster.crash("n4")
    cluster.start("n4", old_address_of="n1")
    assert cluster.startup_nodes[3] == first[0]
    cluster.advance("10s")
    assert cluster.add_node(replica_of="n2").master == "n2"
    cluster.remove_node("n5")
    cluster.remove_shard(cluster.add_shard())
    assert [node.port for node in cluster.nodes()] == [address["port"] for address in cluster.startup_nodes]
    assert [node.name for node in cluster.nodes()] == ["n1", "n2", "n3", "n4", "n6", "e1"]
    cluster.reset()
    assert cluster.startup_nodes == first


def test_a_client_meets_faults_and_its_activity_is_counted(redis_cluster: rcsim.Cluster) -> None:
    client = redis.Redis(**redis_cluster.seed_address(master_of="b"), retry=None)
    redis_cluster.inject_reply("-TRYAGAIN later", node="n1", command="GET", nth=2)
    assert client.get("b") is None
    with pytest.raises(redis.exceptions.TryAgainError):
        client.get("b")
    redis_cluster.lose_reply("*", key="b")
    with pytest.raises(redis.ConnectionError):
        client.incr("b")
    redis_cluster.move_slot(key="b", to="n2", half=True)
    with pytest.raises(redis.exceptions.AskError):
        client.get("b")
    redis_cluster.kill_connections("all")
    n1 = redis_cluster.activity()["n1"]
    assert (n1.connections, n1.open_connections, n1.lost_replies, n1.commands["GET"]) == (2, 0, 1, 3)
    assert (n1.errors["TRYAGAIN"], n1.errors["ASK"]) == (1, 1)


def test_connections_break_in_several_ways(redis_cluster: rcsim.Cluster) -> None:
    with socket.create_connection((redis_cluster.host, redis_cluster.port)) as connection:
        connection.sendall(b"PING\r\n")
        connection.recv(99)
        redis_cluster.truncate_replies(master_of="b")
        redis_cluster.kill_connections("n1", rst=True)
        with pytest.raises(ConnectionResetError):
            connection.recv(99)
    redis_cluster.split_replies("n2")
    redis_cluster.drop_connections("n3", after=2)
    story = redis_cluster.story()
    for words in ["next reply on each connection to n1", "replies of n2 in pieces", "to n3 after 2 commands"]:
        assert words in story


def test_the_master_of_a_key_is_the_one_that_a_fault_hits(redis_cluster: rcsim.Cluster) -> None:
    redis_cluster.pause("n1")
    redis_cluster.until("promoted")
    assert redis_cluster.master_of("b").name == "n4"
