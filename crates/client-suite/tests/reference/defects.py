"""The reference client with one defect each. `defects.txt` names a test that each of them must fail."""

from __future__ import annotations

import os
import socket
import threading
import time
from collections.abc import Callable, Sequence

from client import Client, Job
from connection import Address, Command, Connection, Pool, Reply, ServerError
from subscription import Listener
from subscription_defects import (
    IgnoresSunsubscribe,
    NoResubscribe,
    QuietChannelEnds,
    ReconnectsAfterPoll,
    ReconnectsAfterTimeout,
    ReconnectUndoesUnsubscribe,
    RestoresPatternAsChannel,
    StaysWithReplica,
)
from topology import SLOTS, Shard, Topology, slot_of


class StaleMap(Topology):
    """Asks for a new map only after MOVED, which a dead master never sends."""

    def doubt(self, error: Exception) -> None:
        """Ignores the error."""

    def _wait_until_due(self) -> None:
        self._in_doubt.wait()


class ForgetsSeeds(Topology):
    """Replaces its seeds with the nodes of the map."""

    def _sources(self) -> list[Address]:
        return self._nodes or self._seeds


class NoConnectTimeout(Pool):
    """Sets the timeout only once it is connected."""

    def _dial(self, address: Address) -> socket.socket:
        connected = socket.create_connection(address)
        connected.settimeout(self.timeout)
        return connected


class DropsMap(Topology):
    """Drops the map after a connection error, and accepts a new one only if all its masters answer."""

    def doubt(self, error: Exception) -> None:
        """Forgets all slots."""
        if isinstance(error, OSError):
            self._shards = [None] * SLOTS
        super().doubt(error)

    def _fetch(self, node: Address) -> list[Reply]:
        info, ranges = super()._fetch(node)
        for _, _, (host, port, *_), *_ in ranges if self.loaded.is_set() and isinstance(ranges, list) else []:
            self._pool.exchange(self._pool.take((host or node[0], port)), [["PING"]])
        return [info, ranges]


class OneCircuitBreaker(Client):
    """Refuses all requests for a second after a connection error, whichever node had it."""

    _open_until = 0.0

    def _run(self, jobs: list[Job]) -> None:
        if time.monotonic() < self._open_until:
            raise ConnectionError("the circuit breaker is open")
        super()._run(jobs)

    def _fail(self, jobs: list[Job], error: Exception, may_have_run: bool) -> None:
        if isinstance(error, OSError):
            self._open_until = time.monotonic() + 1
        super()._fail(jobs, error, may_have_run)


class NoAsking(Client):
    """Follows ASK without sending ASKING."""

    def _wire(self, job: Job) -> Sequence[Command]:
        return job.commands


class TransactionNotRedirected(Client):
    """Learns from a redirect in a transaction, but passes it on to the caller."""

    def _settle(self, job: Job, replies: list[Reply], node: Address) -> None:
        super()._settle(job, replies, node)
        job.done |= len(replies) > 1 and isinstance(job.outcome, ServerError) and job.outcome.code == "MOVED"


class ReusesAfterTimeout(Pool):
    """Keeps a connection whose reply is late, so the next request gets that reply."""

    def discard(self, connection: Connection, error: Exception | None = None) -> None:
        """Takes a timeout for harmless."""
        if isinstance(error, socket.timeout):
            self.release(connection)
        else:
            super().discard(connection, error)

    def _is_usable(self, idle: Connection) -> bool:
        return True


class UsesClosedConnection(Pool):
    """Does not look whether the node has closed an idle connection."""

    def _is_usable(self, idle: Connection) -> bool:
        return True


class RepliesInNodeOrder(Client):
    """Returns the replies of a pipeline node by node."""

    def pipeline(self, commands: Sequence[Command]) -> list[Reply]:
        """Groups the commands, and never restores their order."""
        return super().pipeline(sorted(commands, key=lambda command: self._topology.shard_of(command[1]).master))


class ResendsWrites(Client):
    """Sends a write again when its reply is lost."""

    def _fail(self, jobs: list[Job], error: Exception, may_have_run: bool) -> None:
        super()._fail(jobs, error, may_have_run=False)


class ResendsPipeline(Client):
    """Sends a whole pipeline again when one of its commands is redirected."""

    def pipeline(self, commands: Sequence[Command]) -> list[Reply]:
        """Starts again after MOVED."""
        jobs = [Job([command], command[1]) for command in commands]
        for node, batch in self._route(jobs).items():
            self._attempt(node, batch)
        if any(isinstance(job.outcome, ServerError) and job.outcome.code == "MOVED" for job in jobs):
            return super().pipeline(commands)
        self._run([job for job in jobs if not job.done])
        return [job.outcome for job in jobs]


class NoPause(Client):
    """Retries as fast as it can."""

    def _pause(self, attempts: int) -> float:
        return 0

    def _wire(self, job: Job) -> Sequence[Command]:
        """One retry stands for hundreds, so that the storm does not depend on the machine's speed."""
        return [*([["EXISTS", job.key]] * 500 if job.attempts > 1 else []), *super()._wire(job)]


class LeaksOnRefresh(Pool):
    """Starts with new connections after each new map, and keeps the old ones open until `close`."""

    def keep_only(self, addresses: set[Address]) -> None:
        """Forgets the idle connections."""
        with self._lock:
            self._taken.update(self._idle)
            self._idle.clear()


class CloseLeavesConnections(Pool):
    """Refuses new requests after `close`, but keeps its idle connections."""

    def close(self) -> None:
        """Only sets the flag."""
        self.closed.set()


class DiesOnConnectionError(Topology):
    """Ends the process, like an `error` event that nobody listens to."""

    def doubt(self, error: Exception) -> None:
        """Does not return from a connection error."""
        if isinstance(error, OSError) and not self._pool.closed.is_set():
            os.write(2, f"unhandled error: {error!r}\n".encode())
            os._exit(1)
        super().doubt(error)


class EmptyMapWhileFetching(Topology):
    """Empties the map when it asks for a new one, which goes unnoticed while the answer is quick."""

    is_fetching = False

    def _fetch(self, node: Address) -> list[Reply]:
        self.is_fetching = True
        try:
            return super()._fetch(node)
        finally:
            self.is_fetching = False


class FailsWhileFetching(Client):
    """Refuses requests while it has no map."""

    topology_type = EmptyMapWhileFetching
    _topology: EmptyMapWhileFetching

    def command(self, key: str, command: Command) -> Reply:
        """Does not wait for the new map."""
        if self._topology.is_fetching:
            raise ConnectionError("the slot map is empty")
        return super().command(key, command)


class SlotZeroIsNoSlot(Topology):
    """Takes slot 0 for a command without a key, which may go to any node."""

    def shard_of(self, key: str) -> Shard:
        """Sends the keys of slot 0 to the master of another slot."""
        return super().shard_of(key if slot_of(key) else "a")


class DecodesEachRead(Connection):
    """Turns the bytes of each read into text, even if a character continues in the next."""

    def _receive(self) -> None:
        length = len(self._received)
        super()._receive()
        text = self._received[length:].decode(errors="surrogateescape")
        self._received = self._received[:length] + text.encode(errors="replace")


class PoolThatDecodesEachRead(Pool):
    """Has such connections."""

    def _open(self, address: Address) -> Connection:
        return DecodesEachRead(address, self._dial(address))


class RoundsIntegers(Client):
    """Parses integers in floating point, and adds a digit's character before it subtracts that of 0."""

    def command(self, key: str, command: Command) -> Reply:
        """Loses the last bit of an integer just below 2^53."""
        reply = super().command(key, command)
        return int(float(reply + ord("0"))) - ord("0") if isinstance(reply, int) else reply


class KeepsHalfReply(Pool):
    """Does not reset the parser when it connects to a node again."""

    def __init__(self, timeout: float, handshake: Sequence[Command]) -> None:
        super().__init__(timeout, handshake)
        self._rests: dict[Address, bytes] = {}

    def discard(self, connection: Connection, error: Exception | None = None) -> None:
        """Remembers what the connection has not parsed."""
        self._rests[connection.address] = connection._received
        super().discard(connection, error)

    def _open(self, address: Address) -> Connection:
        connection = super()._open(address)
        connection._received = self._rests.pop(address, b"")
        return connection


class SplitsAtFirstColon(Topology):
    """Expects no colon in the host of a redirect."""

    def follow(self, redirect: ServerError, sender: Address) -> Address:
        """Finds no port in an IPv6 address."""
        if str(redirect).count(":") > 1:
            raise ConnectionError("the port is not a number")
        return super().follow(redirect, sender)


class OnlyFirstSeed(Topology):
    """Needs its first seed to start."""

    def _sources(self) -> list[Address]:
        return super()._sources() if self.loaded.is_set() else self._seeds[:1]


class NoReadonly(Client):
    """Reads from replicas without READONLY, and fetches the map after each of their redirects."""

    def __init__(self, seeds: Sequence[Address], timeout: float, replicas: bool, password: str | None) -> None:
        super().__init__(seeds, timeout, replicas=False, password=password)
        self._replicas = replicas

    def _settle(self, job: Job, replies: list[Reply], node: Address) -> None:
        super()._settle(job, replies, node)
        if not job.done:
            self._topology._ask(node)


class NoNewChannelAfterFault(Client):
    """Restores its subscriptions after a fault, but takes no new ones."""

    _first_master: Address | None = None

    def subscribe(self, command: str, channel: str, listener: Listener) -> None:
        """Ignores the channel if the map has changed since the first subscription."""
        master = self._topology.shard_of("b").master
        self._first_master = self._first_master or master
        if master == self._first_master:
            super().subscribe(command, channel, listener)


class WaitsForClosedReplica(Client):
    """Connects to a replica at its start, and overlooks it if that connection is closed during the handshake."""

    def __init__(self, seeds: Sequence[Address], timeout: float, replicas: bool, password: str | None) -> None:
        try:
            socket.create_connection(seeds[0], timeout).close()
        except OSError:
            time.sleep(3 * timeout)  # so the attempt is still open when the nodes return
            raise
        super().__init__(seeds, timeout, replicas, password)
        try:
            for replica in self._topology.shard_of("b").replicas:
                self._pool.release(self._pool.take(replica))
        except ConnectionError:
            self._pool.closed.wait()


class LooksUpRemovedNode(Client):
    """Removes a node that refuses a connection, and then looks it up for the retry."""

    def _fail(self, jobs: list[Job], error: Exception, may_have_run: bool) -> None:
        super()._fail(jobs, error, may_have_run)
        if isinstance(error, ConnectionRefusedError):
            raise KeyError(jobs[0].key)


class LeaksOnRedirect(Client):
    """Opens a few connections to the target of its first redirect, and never closes them."""

    _leaked: Sequence[socket.socket] = ()

    def _settle(self, job: Job, replies: list[Reply], node: Address) -> None:
        super()._settle(job, replies, node)
        if not job.done and job.node and not self._leaked:
            self._leaked = [socket.create_connection(job.node) for _ in range(6)]


class RedirectsWithoutWatch(Client):
    """Follows a redirect with only the transaction, which leaves its WATCH behind."""

    def _commit(self, connection: Connection, commands: Sequence[Command]) -> list[Reply]:
        replies = super()._commit(connection, commands)
        is_refused = isinstance(replies[-1], ServerError)
        return [self._result(Job(commands, commands[-2][1]))] if is_refused else replies


class NoUnwatch(Client):
    """Puts a connection back into the pool while it still watches a key."""

    def _unwatch(self, connection: Connection) -> None:
        pass


class LostReplyIsConflict(Client):
    """Reports a conflict whenever the connection of a WATCH breaks, even after EXEC."""

    def watch(self, key: str, decide: Callable[[], Sequence[Command]]) -> Reply:
        """Hides the connection error."""
        try:
            return super().watch(key, decide)
        except OSError:
            return [None, None]


class ValuesInSlotOrder(Client):
    """Returns the values of MGET slot by slot."""

    def mget(self, keys: Sequence[str]) -> list[Reply]:
        """Groups the keys, and never restores their order."""
        return super().mget(sorted(keys, key=slot_of))


class KeepsDefaultNode(Client):
    """Sends all commands without a key to one node, even when that is dead."""

    _default: Address | None = None

    def call(self, key: str | None, command: Command) -> Reply:
        """Chooses the node only once."""
        self._default = self._default or self._topology.shard_of("b").master
        return super().call(key, command) if key else self._result(Job([command], node=self._default))


class FirstArgumentIsKey(Client):
    """Routes every command but EVAL by its first argument."""

    def call(self, key: str | None, command: Command) -> Reply:
        """Leaves the rest to redirects."""
        return super().call(key if command[0] == "EVAL" else command[1], command)


class LoopsOnRedirect(Client):
    """Sends XREAD to the master of its first argument again and again, and gives up without naming the redirect."""

    def call(self, key: str | None, command: Command) -> Reply:
        """Never reads where MOVED points."""
        if command[0] != "XREAD":
            return super().call(key, command)
        for _ in range(5):
            [reply] = self._pool.exchange(self._pool.take(self._topology.shard_of(command[1]).master), [command])
            if not isinstance(reply, ServerError):
                return reply
        raise ConnectionError("no attempt is left")


class BrokenByRefusal(Client):
    """Refuses ZDIFF, and from then on every other command too."""

    _is_broken = False

    def call(self, key: str | None, command: Command) -> Reply:
        """Stands for a pool that a refusal has exhausted."""
        self._is_broken |= command[0] == "ZDIFF"
        if self._is_broken:
            raise ConnectionError("too many connections")
        return super().call(key, command)


class ReusesAfterCancel(Pool):
    """Keeps the connection of a cancelled request, so the next request gets that reply."""

    def _abandon(self, connection: Connection) -> None:
        self.release(connection)


class PasswordOnlyForSeeds(Pool):
    """Has the password only for the first three addresses that it dials."""

    _seeds: Sequence[Address] = ()

    def _open(self, address: Address) -> Connection:
        self._seeds = list(dict.fromkeys([*self._seeds, address]))[:3]
        return super()._open(address) if address in self._seeds else Connection(address, self._dial(address))


class NeedsReplica(Client):
    """Expects a replica in every shard."""

    def _node_for(self, job: Job) -> Address:
        return self._topology.shard_of(job.key).replicas[0] if job.attempts == 1 else super()._node_for(job)


class NoRedirectInOneNodePipeline(Client):
    """Has a fast path for a pipeline that goes to one node, which passes redirects on."""

    def pipeline(self, commands: Sequence[Command]) -> list[Reply]:
        """Tries such a pipeline only once."""
        jobs = [Job([command], command[1]) for command in commands]
        batches = self._route(jobs)
        if len(batches) > 1:
            return super().pipeline(commands)
        self._attempt(*batches.popitem())
        return [job.outcome for job in jobs]


class FewWaitForRedirect(Client):
    """Has room for four requests that wait for a new map, and fails the others with their redirect."""

    _targets: Sequence[Address | None] = ()

    def _settle(self, job: Job, replies: list[Reply], node: Address) -> None:
        super()._settle(job, replies, node)
        if not job.done:
            self._targets = [target for target in self._targets if target == job.node] + [job.node]
            job.done = len(self._targets) > 4


class PipelinesKeepReplica(Client):
    """Chooses the replica for a slot's pipelines only once."""

    _chosen: Address | None = None

    def pipeline(self, commands: Sequence[Command]) -> list[Reply]:
        """Connects to that replica first."""
        self._chosen = self._chosen or self._topology.shard_of("b").replicas[0]
        self._pool.release(self._pool.take(self._chosen))
        return super().pipeline(commands)


class DiesAfterClose(Client):
    """Leaves a thread running after `close`, which uses what has been freed."""

    def close(self) -> None:
        """Returns before the crash."""
        super().close()
        threading.Timer(0.05, os._exit, [134]).start()


class PausesBeforeWatch(Client):
    """Runs the application's part first, so the other client's change comes before WATCH."""

    def watch(self, key: str, decide: Callable[[], Sequence[Command]]) -> Reply:
        """Leaves no time between WATCH and EXEC."""
        commands = decide()
        time.sleep(0.1)  # on a busy machine, the change comes late
        return super().watch(key, lambda: commands)


class ScansReplicas(Client):
    """Scans all nodes, and so returns every key twice."""

    def scan(self, pattern: str) -> list[str]:
        """Adds the keys of nodes that are no masters."""
        keys = super().scan(pattern)
        for node in set(self._scanned_nodes()) - set(self._topology.masters()):
            keys += self._result(Job([["SCAN", "0", "MATCH", pattern, "COUNT", "1000"]], node=node))[1]
        return keys

    def _scanned_nodes(self) -> list[Address]:
        return self._topology._nodes


class SeedIsMaster(ScansReplicas):
    """Counts its seeds among the masters."""

    def _scanned_nodes(self) -> list[Address]:
        return self._topology._seeds


def client_with(**parts: type) -> type[Client]:
    """Returns a client that uses a defective part."""
    return type("DefectiveClient", (Client,), parts)


DEFECTS = {
    "stale-map": client_with(topology_type=StaleMap),
    "forgets-seeds": client_with(topology_type=ForgetsSeeds),
    "no-connect-timeout": client_with(pool_type=NoConnectTimeout),
    "drops-map": client_with(topology_type=DropsMap),
    "one-circuit-breaker": OneCircuitBreaker,
    "no-asking": NoAsking,
    "transaction-not-redirected": TransactionNotRedirected,
    "reuses-after-timeout": client_with(pool_type=ReusesAfterTimeout),
    "uses-closed-connection": client_with(pool_type=UsesClosedConnection),
    "replies-in-node-order": RepliesInNodeOrder,
    "resends-writes": ResendsWrites,
    "resends-pipeline": ResendsPipeline,
    "no-resubscribe": client_with(subscription_type=NoResubscribe),
    "stays-with-replica": client_with(subscription_type=StaysWithReplica),
    "ignores-sunsubscribe": client_with(subscription_type=IgnoresSunsubscribe),
    "no-pause": NoPause,
    "leaks-on-refresh": client_with(pool_type=LeaksOnRefresh),
    "close-leaves-connections": client_with(pool_type=CloseLeavesConnections),
    "dies-on-connection-error": client_with(topology_type=DiesOnConnectionError),
    "fails-while-fetching": FailsWhileFetching,
    "slot-zero-is-no-slot": client_with(topology_type=SlotZeroIsNoSlot),
    "decodes-each-read": client_with(pool_type=PoolThatDecodesEachRead),
    "rounds-integers": RoundsIntegers,
    "keeps-half-reply": client_with(pool_type=KeepsHalfReply),
    "splits-at-first-colon": client_with(topology_type=SplitsAtFirstColon),
    "only-first-seed": client_with(topology_type=OnlyFirstSeed),
    "no-readonly": NoReadonly,
    "no-new-channel-after-fault": NoNewChannelAfterFault,
    "waits-for-closed-replica": WaitsForClosedReplica,
    "looks-up-removed-node": LooksUpRemovedNode,
    "leaks-on-redirect": LeaksOnRedirect,
    "redirects-without-watch": RedirectsWithoutWatch,
    "lost-reply-is-conflict": LostReplyIsConflict,
    "no-unwatch": NoUnwatch,
    "values-in-slot-order": ValuesInSlotOrder,
    "keeps-default-node": KeepsDefaultNode,
    "first-argument-is-key": FirstArgumentIsKey,
    "loops-on-redirect": LoopsOnRedirect,
    "broken-by-refusal": BrokenByRefusal,
    "reuses-after-cancel": client_with(pool_type=ReusesAfterCancel),
    "password-only-for-seeds": client_with(pool_type=PasswordOnlyForSeeds),
    "restores-pattern-as-channel": client_with(subscription_type=RestoresPatternAsChannel),
    "reconnect-undoes-unsubscribe": client_with(subscription_type=ReconnectUndoesUnsubscribe),
    "quiet-channel-ends": client_with(subscription_type=QuietChannelEnds),
    "fast-path-not-redirected": NoRedirectInOneNodePipeline,
    "few-wait-for-redirect": FewWaitForRedirect,
    "pipelines-keep-replica": PipelinesKeepReplica,
    "needs-replica": NeedsReplica,
    "dies-after-close": DiesAfterClose,
    "pauses-before-watch": PausesBeforeWatch,
    "reconnects-after-poll": client_with(subscription_type=ReconnectsAfterPoll),
    "reconnects-after-timeout": client_with(subscription_type=ReconnectsAfterTimeout),
    "seed-is-master": SeedIsMaster,
    "scans-replicas": ScansReplicas,
}
