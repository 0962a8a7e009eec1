"""The kinds of incidents. A kind only says what is done to the cluster; whether that has lost keys is measured."""

from __future__ import annotations

import random
import shutil
import time
from collections.abc import Callable

from real_cluster import NODE_TIMEOUT_MS, Cluster, Node, slot_of, wait_until

KEY_FORMS = ["key:{0}", "user:{0}:name", "{0:08}", "{{cart{1}}}:{0}"]
WRONG_LOGIN = ["masteruser", "nobody", "masterauth", "wrong"]


class Incident:
    """A cluster with keys, of which one shard is about to have trouble."""

    def __init__(self, cluster: Cluster, chance: random.Random) -> None:
        self.cluster = cluster
        self.chance = chance
        self.form = chance.choice(KEY_FORMS)
        self.tags = chance.choice([30, 300])
        self.size = chance.choice([100, 1000, 3000, 10000])
        self.has_updates = chance.random() < 0.5
        self.count = 0
        shard, other = chance.sample(cluster.shards, 2)
        self.master, *self.replicas = shard
        self.other = other[0]

    def write(self, count: int) -> None:
        """Adds keys. Some workloads also overwrite and delete old ones."""
        numbers = range(self.count, self.count + count)
        self.count += count
        self.cluster.send("SET", [self.form.format(number, number % self.tags) for number in numbers])
        if self.has_updates:
            self.cluster.send("SET", self.chance.sample(sorted(self.cluster.written), count // 2))
            self.cluster.send("DEL", self.chance.sample(sorted(self.cluster.written), count // 10))

    def write_more(self) -> None:
        """Adds a few keys or many, and lets a moment pass."""
        self.write(self.chance.choice([20, 20 + self.size // 10, self.size]))
        time.sleep(self.chance.uniform(0.2, 2.5))

    def cut_links(self) -> None:
        """Keeps the replicas from their master with a wrong password."""
        for replica in self.replicas:
            replica.call("CONFIG", "SET", *WRONG_LOGIN)
        self.master.call("CLIENT", "KILL", "TYPE", "replica")

    def mend_links(self) -> None:
        """Takes the wrong password back."""
        for replica in self.replicas:
            replica.call("CONFIG", "SET", "masteruser", "", "masterauth", "")

    def crash_and_fail_over(self) -> None:
        """Kills the master, whose files have all its keys, and waits for a successor."""
        self.master.call("SAVE")
        self.master.kill()
        wait_until("a replica has taken over", lambda: any(node.slots() for node in self.replicas if node.process))

    def keep_files(self, node: Node) -> Callable[[], None]:
        """Saves a node's keys, and returns the function that makes them the stopped master's files."""
        node.call("SAVE")
        backup = self.cluster.folder / "backup"
        shutil.copytree(node.folder, backup, ignore=shutil.ignore_patterns("nodes.conf*", "log", "temp-*"))

        def restore() -> None:
            self.master.delete_data()
            shutil.copytree(backup, self.master.folder, dirs_exist_ok=True)

        return restore

    def restart(self, change_files: Callable[[], None] = lambda: None) -> None:
        """Kills the master, and starts it before it can be replaced."""
        self.master.kill()
        change_files()
        self.master.start()
        self.cluster.settle()

    def move_keys(self, slot: int, keys: list[str]) -> None:
        """Opens a slot of the master for the other one, and moves these keys."""
        self.other.call("CLUSTER", "SETSLOT", slot, "IMPORTING", self.master.id)
        self.master.call("CLUSTER", "SETSLOT", slot, "MIGRATING", self.other.id)
        if keys:
            self.master.call("MIGRATE", "127.0.0.1", self.other.port, "", 0, 5000, "KEYS", *keys)


def stale_successor(it: Incident) -> None:
    """A replica that has missed writes replaces its master."""
    it.cut_links()
    it.write_more()
    it.crash_and_fail_over()
    it.mend_links()


def stale_replica(it: Incident) -> None:
    """The master is down, and its replicas, which have missed writes, start no election."""
    for replica in it.replicas:
        replica.call("CONFIG", "SET", "cluster-replica-no-failover", "yes")
    it.cut_links()
    it.write_more()
    it.master.call("SAVE")
    it.master.kill()
    it.mend_links()


def rolled_back_master(it: Incident) -> None:
    """The master restarts from older files."""
    restore = it.keep_files(it.master)
    it.write_more()
    it.restart(restore)


def stopped_replica_has_more(it: Incident) -> None:
    """A replica stops, and then its master restarts from older files."""
    restore = it.keep_files(it.master)
    it.write_more()
    it.replicas[0].shut_down()
    time.sleep(it.chance.uniform(0, 3))
    it.restart(restore)


def emptied_master(it: Incident) -> None:
    """The master restarts without its data."""
    it.restart(it.master.delete_data)


def foreign_snapshot(it: Incident) -> None:
    """The master restarts from the files of another shard, which has deleted keys since."""
    restore = it.keep_files(it.other)
    keys = sorted(it.other.keys())
    it.cluster.send("DEL", it.chance.sample(keys, len(keys) // 3))
    if it.chance.random() < 0.5:
        it.replicas[0].shut_down()
    it.restart(restore)


def slots_without_keys(it: Incident) -> None:
    """Another master takes slots without their keys."""
    it.master.call("SAVE")
    slots = sorted(it.master.slots())[: it.chance.choice([300, 2000])]
    it.other.pipeline([["CLUSTER", "DELSLOTS", *slots], ["CLUSTER", "ADDSLOTS", *slots], ["CLUSTER", "BUMPEPOCH"]])
    wait_until("the slots have moved", lambda: slots[0] not in it.master.slots())


def nothing(it: Incident) -> None:
    """Clients write."""
    it.write_more()


def clean_failover(it: Incident) -> None:
    """A replica that has all writes replaces its master."""
    it.write_more()
    it.crash_and_fail_over()
    if it.chance.random() < 0.5:
        it.cluster.settle()
        it.write_more()


def failover_and_return(it: Incident) -> None:
    """The replaced master is started again."""
    clean_failover(it)
    it.master.start()
    wait_until("it is a replica", lambda: not it.master.slots())
    it.cluster.settle()


def rolling_restart(it: Incident) -> None:
    """The master hands over, restarts, and takes its slots back."""
    it.replicas[0].call("CLUSTER", "FAILOVER")
    wait_until("it has handed over", lambda: it.master.info().get("master_link_status") == "up")
    it.master.shut_down()
    it.master.start()
    it.cluster.settle()
    time.sleep(NODE_TIMEOUT_MS / 1000)
    it.master.call("CLUSTER", "FAILOVER")
    wait_until("it has its slots again", lambda: bool(it.master.slots()))
    it.cluster.settle()


def clean_restart(it: Incident) -> None:
    """The master shuts down in good order, and is back before it can be replaced."""
    it.write_more()
    it.master.shut_down()
    it.restart()


def crash_after_save(it: Incident) -> None:
    """The master is killed and restarted while its files have all keys."""
    it.write_more()
    it.master.call("SAVE")
    time.sleep(it.chance.uniform(0, 3))
    it.restart()


def stopped_replica(it: Incident) -> None:
    """A replica is down."""
    it.replicas[0].shut_down()
    it.write_more()


def restarted_replica(it: Incident) -> None:
    """A replica restarts without its data."""
    it.replicas[0].kill()
    it.replicas[0].delete_data()
    it.write_more()
    it.replicas[0].start()
    it.cluster.settle()


def lost_majority(it: Incident) -> None:
    """Two masters are down, and their replicas have all writes."""
    it.write_more()
    for master in (it.master, it.other):
        master.call("SAVE")
        master.kill()


def reshard(it: Incident) -> None:
    """Slots move with their keys, and the last one may stay open."""
    keys = sorted(it.master.keys())
    for slot in sorted(it.master.slots())[:40]:
        it.move_keys(slot, [key for key in keys if slot_of(key) == slot])
        for node in (it.other, it.master):
            node.call("CLUSTER", "SETSLOT", slot, "NODE", it.other.id)
    keys = sorted(it.master.keys())
    if keys and it.chance.random() < 0.5:
        it.move_keys(slot_of(keys[0]), keys[:1])


HARMFUL = [stale_successor, rolled_back_master, foreign_snapshot] * 2 + [
    stale_replica,
    stopped_replica_has_more,
    emptied_master,
    slots_without_keys,
]
HARMLESS = [
    nothing,
    clean_failover,
    clean_failover,
    failover_and_return,
    rolling_restart,
    clean_restart,
    crash_after_save,
    stopped_replica,
    restarted_replica,
    lost_majority,
    reshard,
]
KINDS = HARMFUL + HARMLESS
