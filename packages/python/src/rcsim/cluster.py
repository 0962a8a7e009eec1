"""A simulated cluster for a test."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import re
import sys
import warnings
from collections.abc import Callable, Iterator, Mapping
from datetime import timedelta
from types import TracebackType
from typing import Any, Literal, Union

from .connection import RefusedError
from .errors import Error, InconclusiveWarning, NoEffectWarning, NotReachedError, OrderError
from .node import Activity, Address, Event, Key, LostWrite, Node, Step, key_slot
from .server import Server
from .worker import Worker

# pytest shows the line of the test that has failed, not those below it here.
__tracebackhide__ = True

# A length of virtual time: "20s" as in a scenario, or a number of seconds.
Span = Union[str, int, float, timedelta]
# A name, a role, or another word for nodes that scenarios know, such as "replica-of:n1".
Target = Union[str, Node]

# The virtual time that a program or a rollout may take while a test waits for it.
_END_LIMIT = "10min"
# Orders after which the addresses of the nodes may change, at once or later.
_CHANGES_ADDRESSES = re.compile("address|add-|remove-", re.IGNORECASE)


class Rollout:
    """A rollout that has begun."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self._cluster, self._name = cluster, name

    def done(self) -> bool:
        """Whether its last node is ready. It lets no time pass."""
        try:
            self.wait(within="0s")
        except NotReachedError:
            return False
        return True

    def wait(self, within: Span = _END_LIMIT) -> None:
        """Lets virtual time pass until it is done, as fast as this machine can.

        Raises:
            NotReachedError: it has stalled, because a node does not become ready.
        """
        self._cluster.until(f"end-of:{self._name}", within)


class Cluster:
    """A cluster of simulated nodes with real ports on this machine.

    It starts at once, ends with `close` or at the end of a `with` block, and is empty again after `reset`.
    """

    def __init__(
        self,
        scenario: str | os.PathLike[str] | Mapping[str, Any] | None = None,
        *,
        masters: int | None = None,
        replicas: int | None = None,
        version: str | None = None,
        settings: Mapping[str, object] | None = None,
        set: Mapping[str, object] | None = None,
        seed: int | None = None,
        speed: int = 1,
        port: int = 0,
        date: Literal["real", "fixed", "machine"] | None = None,
    ) -> None:
        """Starts a cluster: by default of three masters with a replica each.

        Args:
            scenario: a scenario file, the name of a scenario of `rcsim list scenarios`, or a scenario as a dict.
            masters: the number of masters.
            replicas: the number of replicas of each master.
            version: what is simulated, such as `"redis-7.0"` or `"valkey-8.1"`.
            settings: what a redis.conf would have, such as `{"cluster-node-timeout": "2s"}`.
            set: any other values of the scenario by their path, such as `{"network.latency": "2ms"}`.
            seed: chooses what chance does in the cluster.
            speed: virtual seconds for each real one. With 0 time passes only while a client waits, and in `advance`
                and `until`.
            port: the port of the first node; the others follow. 0 takes any free ports.
            date: the clock of the nodes. It starts at the `real` date, or with speed 0 at a `fixed` one, and then
                follows virtual time. With `machine`, keys always expire by the clock of this machine.
        """
        values = scenario_values(masters, replicas, version, settings, set)
        arguments = [f"--speed={speed}", *(f"--set={path}={_value(value)}" for path, value in values.items())]
        if seed is not None:
            arguments.append(f"--seed={seed}")
        if date is not None:
            arguments.append(f"--date={date}")
        if scenario is not None and not isinstance(scenario, Mapping):
            arguments += ["--", os.fspath(scenario)]
        text = json.dumps(scenario) if isinstance(scenario, Mapping) else None
        self._server = Server(arguments, text, port)
        self._reported_warnings: list[str] = []
        self._numbers = itertools.count(1)
        self._addresses_may_change = scenario is not None or bool(set)
        #: The address of every node, as of the last call of a method:
        #: `[ClusterNode(**address) for address in cluster.startup_nodes]`.
        self.startup_nodes: list[Address]
        #: The host of all nodes.
        self.host: str
        #: The port of the first node.
        self.port: int
        self._note_addresses(self._server.description)

    def __enter__(self) -> Cluster:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        if error is not None and sys.version_info >= (3, 11):
            # Without a server there is no story, and its end is the error.
            with contextlib.suppress(Error):
                error.add_note(f"in the cluster of rcsim:\n{self.story()}")
        self.close()

    def __repr__(self) -> str:
        return f"<rcsim.Cluster {self.url}>"

    def close(self) -> None:
        """Ends the cluster, and issues its `warnings`."""
        try:
            self._issue_warnings()
        finally:
            self._server.close()

    def reset(self) -> None:
        """Makes a new cluster, as at the start, on the same ports. Connections to nodes are closed."""
        self._issue_warnings()
        self.order("reset")
        self._reported_warnings = []

    # ---- addresses ------------------------------------------------------------------------------------------------

    @property
    def url(self) -> str:
        """The URL of the first node."""
        return self.urls[0]

    @property
    def urls(self) -> list[str]:
        """The URLs of all nodes."""
        return [f"redis://{address['host']}:{address['port']}" for address in self.startup_nodes]

    def seed_address(self, *node: Target, master_of: Key | None = None) -> Address:
        """A further, stable address whose new connections lead to this node, or without one to any that runs.

        It stands for a DNS name or a load balancer. Each call returns the same address, and changes where it leads.
        """
        targets = _targets(node, master_of, None) if node or master_of is not None else ["any"]
        host, _, port = self.order(" ".join(["seed", *targets])).rpartition(":")
        return Address(host=host, port=int(port))

    def _note_addresses(self, description: dict[str, Any]) -> None:
        self.startup_nodes = [Address(host=it["host"], port=it["port"]) for it in description["nodes"]]
        self.host, self.port = self.startup_nodes[0]["host"], self.startup_nodes[0]["port"]

    # ---- faults ---------------------------------------------------------------------------------------------------
    # Nodes are meant by name ("n1"), by role ("masters", "replicas"), or by a key: `master_of="order"` is the master
    # that has this key, `replica_of="order"` a replica of it.

    def crash(
        self,
        *nodes: Target,
        master_of: Key | None = None,
        replica_of: Key | None = None,
        for_: Span | None = None,
    ) -> None:
        """Kills processes, as by `kill -9`. With `for_` they start again."""
        self._act({"crash": _targets(nodes, master_of, replica_of)}, for_)

    def stop(
        self,
        *nodes: Target,
        master_of: Key | None = None,
        replica_of: Key | None = None,
        for_: Span | None = None,
    ) -> None:
        """Ends processes in an orderly way, as by SIGTERM. With `for_` they start again."""
        self._act({"stop": _targets(nodes, master_of, replica_of)}, for_)

    def power_off(
        self,
        *nodes: Target,
        master_of: Key | None = None,
        replica_of: Key | None = None,
        for_: Span | None = None,
    ) -> None:
        """Takes the power from machines: what is not yet on the disk is lost. With `for_` they start again."""
        self._act({"power-off": _targets(nodes, master_of, replica_of)}, for_)

    def pause(
        self,
        *nodes: Target,
        master_of: Key | None = None,
        replica_of: Key | None = None,
        for_: Span | None = None,
    ) -> None:
        """Stops processes as by SIGSTOP, until `resume` or for a while."""
        self._act({"pause": _targets(nodes, master_of, replica_of)}, for_)

    def resume(self, *nodes: Target, master_of: Key | None = None, replica_of: Key | None = None) -> None:
        """Lets processes go on that were paused."""
        self._act({"resume": _targets(nodes, master_of, replica_of)})

    def restart(self, *nodes: Target, master_of: Key | None = None, replica_of: Key | None = None) -> None:
        """Starts nodes that are down. Unlike `restart` in a scenario, it also reboots nodes that are running."""
        self._act(" ".join(["reboot", *_targets(nodes, master_of, replica_of)]))

    def reboot(self, *nodes: Target, master_of: Key | None = None, replica_of: Key | None = None) -> None:
        """Stops running nodes with SIGTERM, then starts all the given nodes. The same as `RCSIM reboot`."""
        self._act(" ".join(["reboot", *_targets(nodes, master_of, replica_of)]))

    def start(self, *nodes: Target, new_address: bool = False, old_address_of: Target | None = None) -> None:
        """Starts nodes that are down, and leaves running nodes alone. The same as `restart` in a scenario.

        Args:
            nodes: the nodes to start.
            new_address: whether they get a new port; the old one then refuses connections.
            old_address_of: the node whose old port they get. If that node is down, the two swap their ports.
        """
        entry: dict[str, Any] = {"restart": _targets(nodes, None, None)}
        if new_address:
            entry["address"] = "new"
        if old_address_of is not None:
            entry["old-address-of"] = _name(old_address_of)
        self._act(entry)

    def partition(
        self,
        *nodes: Target,
        master_of: Key | None = None,
        replica_of: Key | None = None,
        for_: Span | None = None,
    ) -> None:
        """Cuts these nodes off from all others, until `heal` or for a while.

        Clients are on the side of the others; `"guests"` among the nodes takes them to this side.
        """
        self._act({"partition": [_targets(nodes, master_of, replica_of), ["*"]]}, for_)

    def cut(self, source: Target, target: Target, *, for_: Span | None = None) -> None:
        """Drops all packets from `source` to `target`, until `heal` or for `for_`. The other direction stays open."""
        self._act({"cut": {"from": _name(source), "to": _name(target)}}, for_)

    def heal(self) -> None:
        """Ends all partitions, cuts and network faults, and the faults that last until `heal`."""
        self._act({"heal": True})

    def lose_reply(self, command: str, key: str | None = None, nth: int = 1) -> None:
        """Lets a node execute the next such command, and then closes the connection instead of passing on the reply.

        The command `"*"` is any write; `key` is then the beginning of its key.
        """
        keys = {} if key is None else {"key-prefix" if command == "*" else "key": key}
        self._act({"when": {"command": command, "nth": nth, **keys}, "lose-reply": True})

    def inject_reply(
        self,
        reply: str,
        *,
        node: Target | None = None,
        command: str = "*",
        key: str | None = None,
        nth: int = 1,
        count: int = 1,
    ) -> None:
        """Answers the next such commands with a reply in RESP, such as `"-TRYAGAIN later"`, and does not execute them.

        Args:
            reply: one reply, which is sent as it is.
            node: by default any node.
            command: its name; `"*"` is any command with keys.
            key: an argument that the command must have.
            nth: the first matching command that gets the reply.
            count: how many get it.
        """
        when = {"command": command, "nth": nth, **({} if key is None else {"key": key})}
        self._act({"when": when, "reply": reply, "count": count, **({} if node is None else {"node": _name(node)})})

    def kill_connections(
        self, *nodes: Target, master_of: Key | None = None, replica_of: Key | None = None, rst: bool = False
    ) -> None:
        """Closes the connections of real clients to these nodes, or to `"all"`; with `rst`, by a TCP reset."""
        self._act(" ".join(["kill-connections", *_targets(nodes, master_of, replica_of), *(["rst"] if rst else [])]))

    def truncate_replies(self, *nodes: Target, master_of: Key | None = None, replica_of: Key | None = None) -> None:
        """Breaks each open connection to these nodes in the middle of its next reply."""
        self._act(" ".join(["truncate-replies", *_targets(nodes, master_of, replica_of)]))

    def split_replies(self, *nodes: Target, master_of: Key | None = None, replica_of: Key | None = None) -> None:
        """Delivers the replies of these nodes in pieces, until `heal`."""
        self._act(" ".join(["split-replies", *_targets(nodes, master_of, replica_of)]))

    def drop_connections(
        self, *nodes: Target, master_of: Key | None = None, replica_of: Key | None = None, after: int = 0
    ) -> None:
        """Makes these nodes close each new connection `after` so many commands, until `heal`."""
        self._act(" ".join(["drop-connections", *_targets(nodes, master_of, replica_of), str(after)]))

    def announce_ipv6(self) -> None:
        """Shows real clients the nodes at `::ffff:127.0.0.1`, until `heal`."""
        self._act("announce-ipv6")

    def situation(self, name: str, key: str = "b") -> Iterator[Step]:
        """Plays a situation on the shard of a key, and yields after each step so that the test can use its client.

        Nothing happens unless the result is iterated. After the last step the cluster is whole again.
        A fault lasts only as long as the loop's body; `play` holds it for an application that keeps working.

        Raises:
            OrderError: there is no such situation, or this cluster lacks something for it, such as a replica.
        """
        for step in json.loads(self.order(f"situation {name} {key}"))["steps"]:
            for order in step["orders"]:
                self.order(order)
            yield Step(says=step["says"], service=step["service"])

    def play(self, name: str, work: Callable[[], object], *, key: str = "b", within: float = 30) -> None:
        """Plays a situation on the shard of a key, and holds its faults in real time while an application works.

        Args:
            name: one of `situations()`.
            work: uses the application once. Another thread calls it again and again; its first exception is raised.
            key: selects the shard.
            within: the real seconds in which a new call must return, whenever all slots are served.

        Raises:
            NotReachedError: the application hangs.
        """

        def require(has_returned: bool, event: str) -> None:
            if not has_returned:
                raise NotReachedError(f"{name}: the application still hangs {within} s after {event}")

        steps = json.loads(self.order(f"situation {name} {key}"))["steps"]
        worker = Worker(work)
        try:
            require(worker.completes_new_call(within), "its start")
            for step in steps:
                for order, hold_ms in zip(step["orders"], step["holds_ms"]):
                    self.order(order)
                    worker.hold(hold_ms / 1000)
                if step["service"] in ("seamless", "full"):
                    require(worker.completes_new_call(within), step["says"])
            require(worker.finishes(within), "the last step")
        finally:
            worker.stop()

    def situations(self) -> dict[str, str]:
        """The names of all situations, each with its description."""
        return {it["name"]: it["description"] for it in json.loads(self.order("situations"))}

    # ---- operations -----------------------------------------------------------------------------------------------
    # Each lets virtual time pass until it is done.

    def failover(
        self, *node: Target, master_of: Key | None = None, mode: Literal["force", "takeover"] | None = None
    ) -> None:
        """Makes a replica the master, by CLUSTER FAILOVER. For a master, its first replica takes over."""
        self._act(" ".join(["failover", *_targets(node, master_of, None), *([mode] if mode else [])]))

    def reshard(self, source: Target, target: Target, slots: int) -> None:
        """Moves this number of slots with their keys, by `redis-cli --cluster reshard`."""
        self._act(f"reshard {_name(source)} {_name(target)} {slots}")

    def move_slot(self, *, to: Target, slot: int | None = None, key: Key | None = None, half: bool = False) -> None:
        """Moves a slot, or that of a key, with all its keys to another master.

        With `half` it stops after half of the keys, until a call without it finishes the move.
        """
        if (slot is None) == (key is None):
            raise TypeError("name either a slot or a key")
        self._act(f"move-slot {slot if key is None else key_slot(key)} {_name(to)}{' half' if half else ''}")

    def add_node(self, *, replica_of: Target | None = None) -> Node:
        """Adds an empty master, or a replica in the shard of a node, and returns it when all nodes know it."""
        return self.node(self.order("add-node" if replica_of is None else f"add-node replica-of {_name(replica_of)}"))

    def add_shard(self) -> Node:
        """Adds an empty master with a replica, and returns the master."""
        return self.node(self.order("add-shard"))

    def remove_node(self, node: Target) -> None:
        """Makes all nodes forget a node without slots, and stops it. It may be down already."""
        self._act(f"remove-node {_name(node)}")

    def remove_shard(self, *node: Target, master_of: Key | None = None) -> None:
        """Moves the slots of a node's shard with their keys to the other masters, and removes the shard's nodes."""
        self._act(" ".join(["remove-shard", *_targets(node, master_of, None)]))

    def rollout(self, *nodes: Target, wait: bool = True, **options: Any) -> Rollout:
        """Restarts these nodes, or all, one after the other.

        Args:
            nodes: names, or a zone such as `"zone:a"`.
            wait: with False it returns at once, and the rollout takes its virtual time while clients work.
            options: the keys of `rollout` in a scenario, such as `order="failover-first"`, `away="2s"` or `pre_stop`.
        """
        name = f"rollout{next(self._numbers)}"
        keys = {key.replace("_", "-"): value for key, value in options.items()}
        keys.update({key: _span(keys[key]) for key in ("away", "grace", "min-ready") if key in keys})
        self._act({"rollout": [_name(node) for node in nodes] or "all", "id": name, **keys})
        rollout = Rollout(self, name)
        if wait:
            rollout.wait()
        return rollout

    def cli(self, arguments: str) -> str:
        """Runs redis-cli inside the simulation, such as `"--cluster check n1"`, and returns its output.

        Raises:
            OrderError: it has failed; the message has its last lines.
        """
        name = f"cli{next(self._numbers)}"
        self.order({"cli": arguments, "id": name})
        return self.order(f"until end-of:{name} within {_END_LIMIT}")

    def order(self, order: str | Mapping[str, Any]) -> str:
        """Gives the server an order and returns its reply: `"crash n1"`, or an entry of a timeline as a dict.

        `order("help")` has a list.
        """
        line = order if isinstance(order, str) else json.dumps(order, ensure_ascii=False)
        self._addresses_may_change |= bool(_CHANGES_ADDRESSES.search(line))
        try:
            return self._ask(line)
        finally:
            if self._addresses_may_change:
                # Without a server, its end is the error.
                with contextlib.suppress(Error):
                    self._note_addresses(json.loads(self._ask("nodes")))

    def _ask(self, line: str) -> str:
        try:
            return self._server.connection.ask("RCSIM", line)
        except RefusedError as refusal:
            text = str(refusal)
            text = text[4:] if text.startswith("ERR ") else text
            if " was not reached within " in text:
                raise NotReachedError(text) from None
            text = text.replace(". Try RCSIM HELP.", '; order("help") shows what there is')
            raise OrderError(f"{line}: {text}") from None
        except (OSError, EOFError):
            raise self._server.failure(f"rcsim serve has ended before it answered `RCSIM {line}`") from None

    # ---- time -----------------------------------------------------------------------------------------------------

    def advance(self, span: Span) -> None:
        """Lets virtual time pass, as fast as this machine can."""
        self.order(f"advance {_span(span)}")

    def until(self, goal: str, within: Span = "60s") -> None:
        """Lets virtual time pass until an event has happened since the last fault, or the cluster is in a state.

        Events are those of `rcsim list events`, such as `promoted`; a state is for example `slots-covered`.

        Raises:
            NotReachedError: it did not come within this virtual time.
        """
        self.order(f"until {goal} within {_span(within)}")

    def time(self) -> float:
        """The virtual seconds since the start of the cluster."""
        return int(self.order("time")) / 1000

    # ---- what is and what was -------------------------------------------------------------------------------------

    def nodes(self) -> list[Node]:
        """All nodes as they are now: those of the scenario, then the added ones. Removed nodes are left out."""
        return [Node.read(node) for node in json.loads(self.order("nodes"))["nodes"]]

    def node(self, name: str) -> Node:
        """The node with this name."""
        nodes = self.nodes()
        for node in nodes:
            if node.name == name:
                return node
        raise OrderError(f'there is no node "{name}"; the nodes are {", ".join(node.name for node in nodes)}')

    def master_of(self, key: Key) -> Node:
        """The living master that has the slot of a key: the one that `master_of=` hits in a fault."""
        for node in json.loads(self.order(f"nodes master-of:{key_slot(key)}"))["nodes"]:
            return Node.read(node)
        raise OrderError(f"no living node has slot {key_slot(key)}, that of the key {key!r}; wait for a failover")

    def activity(self) -> dict[str, Activity]:
        """What real clients have done since the start or the last reset, by the name of the node."""
        return {it["node"]: Activity.read(it) for it in json.loads(self.order("activity"))}

    def events(self, name: str | None = None) -> list[Event]:
        """What has happened since the start or the last reset; with a name, only these events."""
        events = [Event.read(event) for event in json.loads(self.order("events"))]
        return [event for event in events if name in (None, event.name)]

    def lost_writes(self) -> list[LostWrite]:
        """The writes that clients saw acknowledged since the start or the last reset, and that are gone now."""
        return [LostWrite.read(write) for write in json.loads(self.order("lost-writes"))]

    def story(self) -> str:
        """What has happened to the cluster and its clients since the start or the last reset, in sentences."""
        return self.order("story")

    def warnings(self) -> list[str]:
        """Reasons not to trust the test since the last reset. If you do not ask, each is an `InconclusiveWarning`."""
        texts = [it["text"] for it in json.loads(self.order("warnings"))]
        self._reported_warnings += texts
        return texts

    def _issue_warnings(self) -> None:
        for warning in json.loads(self._server.ask_if_able("warnings") or "[]"):
            if warning["text"] not in self._reported_warnings:
                self._reported_warnings.append(warning["text"])
                warnings.warn(warning["text"], InconclusiveWarning, stacklevel=3)

    def _act(self, entry: str | dict[str, Any], length: Span | None = None) -> None:
        if length is not None and not isinstance(entry, str):
            entry["for"] = _span(length)
        reply = self.order(entry)
        if reply != "OK":
            # At the line that has called the public method.
            warnings.warn(reply, NoEffectWarning, stacklevel=3)


def scenario_values(
    masters: int | None = None,
    replicas: int | None = None,
    version: str | None = None,
    settings: Mapping[str, object] | None = None,
    set: Mapping[str, object] | None = None,
) -> dict[str, object]:
    """The values of a scenario, by path, that these arguments of `Cluster` replace."""
    shape = {"cluster.masters": masters, "cluster.replicas": replicas, "cluster.version": version}
    values: dict[str, object] = {path: value for path, value in shape.items() if value is not None}
    values.update({f"cluster.settings.{name}": value for name, value in (settings or {}).items()})
    values.update(set or {})
    return values


def _name(node: Target) -> str:
    return node.name if isinstance(node, Node) else node


def _targets(nodes: tuple[Target, ...], master_of: Key | None, replica_of: Key | None) -> list[str]:
    targets = [_name(node) for node in nodes]
    # By slot, because a key may have any bytes.
    if master_of is not None:
        targets.append(f"master-of:{key_slot(master_of)}")
    if replica_of is not None:
        targets.append(f"replica-of:master-of:{key_slot(replica_of)}")
    if not targets:
        raise TypeError('name a node, such as "n1" or master_of="key"')
    return targets


def _span(span: Span) -> str:
    if isinstance(span, str):
        return span
    if isinstance(span, timedelta):
        span = span.total_seconds()
    return f"{round(span * 1_000_000)}us"


def _value(value: object) -> str:
    """A value as `--set` reads it."""
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
