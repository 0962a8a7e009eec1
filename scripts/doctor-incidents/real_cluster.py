"""A cluster of real server processes on 127.0.0.1, and the keys that its nodes and their files really have."""

from __future__ import annotations

import binascii
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, BinaryIO

SLOTS = 16384
NODE_TIMEOUT_MS = 2000
# A cluster takes this many ports: those for clients, those of the bus, and one for the server that reads files.
PORTS = 21
BUS_DISTANCE = 10


class StagingError(Exception):
    """The servers did not reach the state that the incident needs."""


def slot_of(key: str) -> int:
    """The hash slot of a key."""
    tag = key[key.index("{") + 1 : key.index("}")] if "{" in key else key
    return binascii.crc_hqx(tag.encode(), 0) % SLOTS


def wait_until(what: str, is_done: Callable[[], bool], seconds: float = 40) -> None:
    """Polls until the test passes. A node that does not answer yet fails the test."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if is_done():
                return
        except (OSError, StagingError):
            pass
        time.sleep(0.1)
    raise StagingError(f"waited {seconds} s in vain until {what}")


def read_reply(stream: BinaryIO) -> Any:
    """One reply in RESP2."""
    line = stream.readline().decode()
    kind, rest = line[:1], line[1:].strip()
    if kind in ("", "-"):
        raise StagingError(rest or "the connection was closed")
    if kind == "*":
        return [read_reply(stream) for _ in range(int(rest))]
    if kind == "$":
        return None if rest == "-1" else stream.read(int(rest) + 2)[:-2].decode()
    return rest


@dataclass(eq=False)
class Node:
    """One server, with its folder."""

    server: Path
    folder: Path
    port: int
    options: list[str]
    process: subprocess.Popen[bytes] | None = None
    id: str = ""

    def start(self, *options: str) -> None:
        """Starts the server, and waits until it has loaded its files."""
        self.folder.mkdir(exist_ok=True)
        fixed = ["--bind", "127.0.0.1", "--port", str(self.port), "--logfile", "log", "--save", ""]
        command = [str(self.server), *fixed, *self.options, *options]
        self.process = subprocess.Popen(command, cwd=self.folder, stdout=subprocess.DEVNULL)
        wait_until(f"port {self.port} answers", lambda: self.info()["loading"] == "0")

    def kill(self) -> None:
        """Ends the process without a save."""
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    def shut_down(self) -> None:
        """Ends the process in good order, with a save."""
        assert self.process
        self.call("CONFIG", "SET", "save", "3600 1")
        self.process.terminate()
        self.process.wait()
        self.process = None

    def delete_data(self) -> None:
        """Deletes the data files, and keeps nodes.conf."""
        (self.folder / "dump.rdb").unlink(missing_ok=True)
        shutil.rmtree(self.folder / "appendonlydir", ignore_errors=True)

    def pipeline(self, commands: list[list[object]]) -> list[Any]:
        """Sends the commands over one connection."""
        request = ""
        for command in commands:
            request += f"*{len(command)}\r\n" + "".join(f"${len(str(word))}\r\n{word}\r\n" for word in command)
        with socket.create_connection(("127.0.0.1", self.port), timeout=20) as link, link.makefile("rb") as stream:
            link.sendall(request.encode())
            return [read_reply(stream) for _ in commands]

    def call(self, *words: object) -> Any:
        """Sends one command."""
        return self.pipeline([list(words)])[0]

    def info(self) -> dict[str, str]:
        """The fields of INFO."""
        return dict(line.split(":", 1) for line in self.call("INFO").splitlines() if ":" in line)

    def slots(self, *, with_imported: bool = False) -> set[int]:
        """The slots that the node claims as a master."""
        own = next(line for line in self.call("CLUSTER", "NODES").splitlines() if "myself" in line).split()
        slots: set[int] = set()
        for word in own[8:] if "master" in own[2] else []:
            if not word.startswith("["):
                slots.update(range(int(word.split("-")[0]), int(word.split("-")[-1]) + 1))
            elif with_imported and "-<-" in word:
                slots.add(int(word[1:].split("-")[0]))
        return slots

    def keys(self) -> set[str]:
        """The keys in its memory."""
        return set(self.call("KEYS", "*")) if self.process else set()


@dataclass
class Cluster:
    """The nodes, and the keys that their clients expect."""

    server: Path
    folder: Path
    first_port: int
    has_aof: bool
    nodes: list[Node] = field(default_factory=list)
    # The nodes of each shard as it was created, the master first.
    shards: list[list[Node]] = field(default_factory=list)
    written: set[str] = field(default_factory=set)

    def create(self, masters: int, replicas: int, ping_period_s: int) -> None:
        """Starts the nodes, and waits until every replica has its link."""
        for port in range(self.first_port, self.first_port + masters * (replicas + 1)):
            options = (
                f"--cluster-enabled yes --cluster-port {port + BUS_DISTANCE} --cluster-node-timeout {NODE_TIMEOUT_MS} "
                f"--appendonly {'yes' if self.has_aof else 'no'} --repl-diskless-sync-delay 0 "
                f"--repl-ping-replica-period {ping_period_s} --cluster-migration-barrier 9"
            )
            node = Node(self.server, self.folder / str(port), port, options.split())
            self.nodes.append(node)
            node.start()
            node.id = node.call("CLUSTER", "MYID")
            node.call("CLUSTER", "SET-CONFIG-EPOCH", len(self.nodes))
        self.shards = [self.nodes[number::masters] for number in range(masters)]
        for number, shard in enumerate(self.shards):
            shard[0].call("CLUSTER", "ADDSLOTSRANGE", SLOTS * number // masters, SLOTS * (number + 1) // masters - 1)
        for node in self.nodes[1:]:
            node.call("CLUSTER", "MEET", "127.0.0.1", self.first_port, self.first_port + BUS_DISTANCE)
        wait_until("the nodes have met", self.have_all_met)
        for master, *followers in self.shards:
            for replica in followers:
                replica.call("CLUSTER", "REPLICATE", master.id)
        self.settle()

    def have_all_met(self) -> bool:
        """Whether each node knows all others."""
        tables = [node.call("CLUSTER", "NODES") for node in self.nodes]
        return all(node.id in table for node in self.nodes for table in tables)

    def running(self) -> list[Node]:
        """The nodes that have a process."""
        return [node for node in self.nodes if node.process]

    def settle(self) -> None:
        """Waits until the cluster is up, and all running replicas are in sync."""

        def is_settled(node: Node) -> bool:
            is_linked = node.info().get("master_link_status", "up") == "up"
            return is_linked and "cluster_state:ok" in node.call("CLUSTER", "INFO")

        wait_until("the cluster has settled", lambda: all(is_settled(node) for node in self.running()))

    def send(self, command: str, keys: Iterable[str]) -> None:
        """Sends SET or DEL for each key to its master, and gives the linked replicas time to get it."""
        keys = list(keys)
        for node in self.running():
            slots = node.slots()
            own = [key for key in keys if slot_of(key) in slots]
            if own:
                node.pipeline([["SET", key, "1"] if command == "SET" else ["DEL", key] for key in own])
                node.call("WAIT", node.info()["connected_slaves"], 1000)
        if command == "SET":
            self.written.update(keys)
        else:
            self.written.difference_update(keys)

    def keys_in_files(self, node: Node) -> set[str]:
        """The keys that a server without cluster mode loads from a copy of the node's files."""
        folder = self.folder / "reader"
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(node.folder, folder, ignore=shutil.ignore_patterns("temp-*", "*.tmp*"))
        options = ["--appendonly", "yes" if self.has_aof else "no"]
        reader = Node(self.server, folder, self.first_port + PORTS - 1, options)
        try:
            reader.start()
            return reader.keys()
        finally:
            reader.kill()

    def served(self) -> tuple[set[str], set[int]]:
        """The keys that the running masters have in their slots, and these slots."""
        keys: set[str] = set()
        covered: set[int] = set()
        for node in self.running():
            slots = node.slots(with_imported=True)
            keys.update(key for key in node.keys() if slot_of(key) in slots)  # noqa: SIM118, a node is no dict
            covered.update(slots)
        return keys, covered

    def copies(self, keys: set[str]) -> dict[Node, set[str]]:
        """The nodes that have some of these keys, in memory or in their files."""
        found = {node: keys & (node.keys() | self.keys_in_files(node)) for node in self.nodes if keys}
        return {node: own for node, own in found.items() if own}
