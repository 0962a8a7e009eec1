"""A well-behaved cluster client, which must pass every test of the suite.

It retries a request as long as it knows that the request has not run, or that it only reads. A write whose reply is
lost ends with an error. All methods may be called from several threads.
"""

from __future__ import annotations

import hashlib
import random
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from connection import Address, Command, Connection, Pool, Reply, ServerError
from subscription import Listener, Subscription
from topology import Topology

READS = {"GET", "SCAN"}
REDIRECTS = {"MOVED", "ASK"}
# With these errors a node says that the command had no effect, and may work later or elsewhere.
REFUSALS = {"CLUSTERDOWN", "LOADING", "MASTERDOWN", "READONLY", "TRYAGAIN", "UNBLOCKED"}
PATIENCE = 3  # how many timeouts may pass before a request is no longer retried
FIRST_PAUSE, LONGEST_PAUSE = 0.025, 0.25  # seconds


@dataclass(eq=False)
class Job:
    """A command or a transaction, on its way to the right node."""

    commands: Sequence[Command]
    key: str = ""  # empty for a job that has to run on `node`
    node: Address | None = None  # where the next attempt goes, instead of where the map says
    asking: bool = False
    attempts: int = 0
    done: bool = False
    outcome: Reply = None  # the reply to the last command, or the latest error
    decide: Callable[[], Sequence[Command]] | None = None  # gives the transaction that follows a WATCH

    @property
    def only_reads(self) -> bool:
        """Whether it may run twice, or on a replica."""
        return all(command[0] in READS for command in self.commands)


class Client:
    """A client of one cluster. Its methods raise ServerError or OSError."""

    pool_type = Pool
    topology_type = Topology
    subscription_type = Subscription

    def __init__(self, seeds: Sequence[Address], timeout: float, replicas: bool, password: str | None) -> None:
        self._patience = PATIENCE * timeout
        self._replicas = replicas
        self._subscriptions: dict[str, Subscription] = {}
        handshake = [["AUTH", password]] if password else []
        self._pool = self.pool_type(timeout, handshake + ([["READONLY"]] if replicas else []))
        self._topology = self.topology_type(seeds, self._pool)
        # If no seed answers in time, the requests report it.
        self._topology.loaded.wait(self._patience)

    def command(self, key: str, command: Command) -> Reply:
        """Runs a command on the node that serves the key."""
        return self._result(Job([command], key))

    def call(self, key: str | None, command: Command) -> Reply:
        """Runs any command; one without a key goes to the master of a random slot."""
        return self.command(key or str(random.random()), command)

    def mget(self, keys: Sequence[str]) -> list[Reply]:
        """Returns the values of keys in any slots."""
        return self.pipeline([["GET", key] for key in keys])

    def watch(self, key: str, decide: Callable[[], Sequence[Command]]) -> Reply:
        """Reads a key, and runs the commands of `decide` unless it changes. Returns its value, and replies or None."""
        return self._result(Job([["WATCH", key]], key, decide=decide))

    def pipeline(self, commands: Sequence[Command]) -> list[Reply]:
        """Runs commands whose second word is their key. One that fails has its error in place of a reply."""
        jobs = [Job([command], command[1]) for command in commands]
        self._run(jobs)
        return [job.outcome for job in jobs]

    def transaction(self, key: str, commands: Sequence[Command]) -> Reply:
        """Runs commands between MULTI and EXEC."""
        return self._result(Job([["MULTI"], *commands, ["EXEC"]], key))

    def script(self, text: str, key: str, argument: str) -> Reply:
        """Runs a script, and sends its text only to a node that lacks it."""
        try:
            return self.command(key, ["EVALSHA", hashlib.sha1(text.encode()).hexdigest(), "1", key, argument])
        except ServerError as error:
            if error.code != "NOSCRIPT":
                raise
        return self.command(key, ["EVAL", text, "1", key, argument])

    def scan(self, pattern: str) -> list[str]:
        """Returns the matching keys of all masters. It can miss a key that moves meanwhile."""
        keys: set[str] = set()
        for master in self._topology.masters():
            cursor = None
            while cursor != "0":
                command = ["SCAN", cursor or "0", "MATCH", pattern, "COUNT", "1000"]
                cursor, page = self._result(Job([command], node=master))
                keys.update(page)
        return sorted(keys)

    def subscribe(self, command: str, channel: str, listener: Listener) -> None:
        """Subscribes with SUBSCRIBE, SSUBSCRIBE or PSUBSCRIBE."""
        subscription = self.subscription_type(command, channel, listener, self._pool, self._topology)
        self._subscriptions[channel] = subscription
        if not subscription.confirmed.wait(self._patience):
            self.unsubscribe(channel)
            raise TimeoutError(f"no node has confirmed the subscription to {channel}")

    def unsubscribe(self, channel: str) -> None:
        """Ends a subscription."""
        self._subscriptions.pop(channel).ended.set()

    def close(self) -> None:
        """Ends all connections and subscriptions."""
        self._pool.close()

    def _result(self, job: Job) -> Reply:
        self._run([job])
        if isinstance(job.outcome, Exception):
            raise job.outcome
        return job.outcome

    def _run(self, jobs: list[Job]) -> None:
        """Gives each job its outcome."""
        deadline = time.monotonic() + self._patience
        while True:
            for node, batch in self._route(jobs).items():
                if batch[0].decide:
                    self._attempt_watch(node, batch[0], batch[0].decide)
                else:
                    self._attempt(node, batch)
            jobs = [job for job in jobs if not job.done]
            if not jobs or time.monotonic() > deadline or self._pool.closed.wait(self._pause(jobs[0].attempts)):
                return

    def _pause(self, attempts: int) -> float:
        """The first retry is usually a redirect, so it does not wait."""
        return 0 if attempts == 1 else min(FIRST_PAUSE * 2.0 ** (attempts - 2), LONGEST_PAUSE)

    def _route(self, jobs: list[Job]) -> dict[Address, list[Job]]:
        batches: dict[Address, list[Job]] = {}
        for job in jobs:
            job.attempts += 1
            try:
                batches.setdefault(job.node or self._node_for(job), []).append(job)
            except OSError as error:
                self._fail([job], error, may_have_run=False)
        return batches

    def _node_for(self, job: Job) -> Address:
        shard = self._topology.shard_of(job.key)
        if self._replicas and shard.replicas and job.only_reads and job.attempts == 1:
            return random.choice(shard.replicas)
        return shard.master

    def _attempt(self, node: Address, jobs: list[Job]) -> None:
        """Sends the jobs to a node in one round trip."""
        wires = [self._wire(job) for job in jobs]
        connection = None
        try:
            connection = self._pool.take(node)
            replies = iter(self._pool.exchange(connection, [command for wire in wires for command in wire]))
        except OSError as error:
            self._fail(jobs, error, may_have_run=connection is not None)
            return
        for job, wire in zip(jobs, wires):
            own = [next(replies) for _ in wire]
            self._settle(job, own[-len(job.commands) :], node)

    def _attempt_watch(self, node: Address, job: Job, decide: Callable[[], Sequence[Command]]) -> None:
        """A WATCH belongs to its connection, so after any redirect the job begins anew."""
        asking = [["ASKING"]] if job.asking else []
        connection, commands = None, None
        try:
            connection = self._pool.take(node)
            replies = connection.exchange([*asking, *job.commands, *asking, ["GET", job.key]])
            value = replies[-1]
            replies = [reply for reply in replies if isinstance(reply, ServerError)]
            commands = [] if replies else decide()
            if commands:
                replies = self._commit(connection, [*asking, ["MULTI"], *commands, ["EXEC"]])
            else:
                self._unwatch(connection)
        except OSError as error:
            if connection:
                self._pool.discard(connection, error)
            self._fail([job], error, may_have_run=bool(commands))
            return
        self._pool.release(connection)
        self._settle(job, replies or [None], node)
        if not isinstance(job.outcome, Exception):
            job.outcome = [value, job.outcome]

    def _commit(self, connection: Connection, commands: Sequence[Command]) -> list[Reply]:
        return connection.exchange(commands)

    def _unwatch(self, connection: Connection) -> None:
        connection.exchange([["UNWATCH"]])

    def _wire(self, job: Job) -> Sequence[Command]:
        """ASKING before MULTI holds for the whole transaction."""
        return [["ASKING"], *job.commands] if job.asking else job.commands

    def _settle(self, job: Job, replies: list[Reply], node: Address) -> None:
        """Ends the job, or prepares its next attempt."""
        # EXEC only says that it failed. The reason is the reply to an earlier command.
        errors = [reply for reply in replies if isinstance(reply, ServerError)]
        has_run = any(reply not in ("OK", "QUEUED") for reply in replies if reply not in errors)
        job.outcome = errors[0] if errors else replies[-1]
        if not errors or has_run or errors[0].code not in REDIRECTS | REFUSALS:
            job.done = True
        elif errors[0].code in REDIRECTS:
            job.node, job.asking = self._topology.follow(errors[0], node), errors[0].code == "ASK"
            if job.node == node:  # the address leads to another node by now
                self._pool.renew(node)
        else:
            self._fail([job], errors[0], may_have_run=False)

    def _fail(self, jobs: list[Job], error: Exception, may_have_run: bool) -> None:
        self._topology.doubt(error)
        for job in jobs:
            job.outcome = error
            job.done = may_have_run and not job.only_reads
            if job.key:
                job.node, job.asking = None, False
