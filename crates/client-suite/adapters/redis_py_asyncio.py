"""Adapter for the asyncio RedisCluster of redis-py, 4.3 and later.

Install: pip install redis
Run:     rcsim test-client -- python redis_py_asyncio.py
"""

import asyncio
import json
import sys
from traceback import walk_tb
from typing import Any

import redis
import redis.asyncio.cluster

library: Any = redis.asyncio.cluster  # its signatures differ between releases
NEEDS = {"pipelines": "pipeline", "replica-pipelines": "pipeline", "transactions": "transaction"}
NEEDS |= dict.fromkeys(["pub-sub", "sharded-pub-sub", "patterns", "unsubscribes", "sharded-unsubscribes"], "pubsub")
WORKLOADS = ["commands", "replica-reads", "scripts", "blocking-reads", "scans"]
WORKLOADS += ["multi-key", "raw-commands", "bursts", "cancellations", "password"]
WORKLOADS += [workload for workload, method in NEEDS.items() if hasattr(library.RedisCluster, method)]
ADVICE = {
    "recovers in all-addresses-change": "dynamic_startup_nodes=False keeps the seeds",
    "healthy-shards in slot-unassigned, shard-lost": "require_full_coverage=False",
    "runs-once": "retry=Retry(NoBackoff(), 0)",
}


class Adapter:
    """Holds the client from `connect` to `close`."""

    def __init__(self) -> None:
        self.client: Any = None
        self.pubsub: Any = None
        self.listener: Any = None

    async def answer(self, request: dict[str, Any]) -> None:
        """Performs a request, and writes its result or error."""
        limit = request["cancel_ms"] / 1000 if "cancel_ms" in request else None
        try:
            write({"id": request["id"], "result": await asyncio.wait_for(self._perform(request["op"], request), limit)})
        except Exception as error:
            write({"id": request["id"], **describe(error)})

    async def _perform(self, op: str, request: dict[str, Any]) -> Any:
        if op == "command":
            return await call(self.client, request["args"])
        if op in ("pipeline", "transaction"):
            pipeline = self.client.pipeline(transaction=op == "transaction")
            for args in request["commands"]:
                call(pipeline, args)
            return await pipeline.execute(raise_on_error=False)
        if op == "call":
            target = None if request["key"] else self.client.DEFAULT_NODE
            return await self.client.execute_command(*request["args"], target_nodes=target)
        if op == "mget":
            return await self.client.mget_nonatomic(request["keys"])
        if op == "script":
            return await self.client.register_script(request["script"])(keys=[request["key"]], args=[request["arg"]])
        if op == "blpop":
            return await self.client.blpop([request["key"]], request["seconds"])
        if op == "scan":
            return [key async for key in self.client.scan_iter(match=request["match"])]
        if op == "connect":
            await self._connect(request)
        elif op == "close":
            if self.listener:
                self.listener.cancel()
            for part in filter(None, [self.pubsub, self.client]):
                await (part.aclose() if hasattr(part, "aclose") else part.close())
        else:
            self.pubsub = self.pubsub or self.client.pubsub()
            await call(self.pubsub, [op, request["channel"]])
            poll = self.pubsub.get_sharded_message if op == "ssubscribe" else self.pubsub.get_message
            self.listener = self.listener or asyncio.create_task(listen(poll))
        return None

    async def _connect(self, request: dict[str, Any]) -> None:
        timeout = request["timeout_ms"] / 1000
        options = {"socket_timeout": timeout, "socket_connect_timeout": timeout, "decode_responses": True}
        options["password"] = request.get("password")
        if request["replicas"] and hasattr(library, "LoadBalancingStrategy"):
            options["load_balancing_strategy"] = library.LoadBalancingStrategy.ROUND_ROBIN_REPLICAS
        elif request["replicas"]:
            options["read_from_replicas"] = True
        seeds = [library.ClusterNode(seed["host"], seed["port"]) for seed in request["seeds"]]
        self.client, self.pubsub, self.listener = library.RedisCluster(startup_nodes=seeds, **options), None, None
        await self.client.initialize()


async def listen(poll: Any) -> None:
    """Writes the messages of all subscriptions."""
    while True:
        message = None
        try:
            message = await poll(timeout=0.1)
        except Exception as error:
            print(repr(error), file=sys.stderr)
        if message and message["type"] in ("message", "smessage", "pmessage"):
            write({"channel": message["channel"], "message": message["data"]})
        await asyncio.sleep(0 if message else 0.02)


def call(target: Any, args: list[str]) -> Any:
    """Calls the method that has the command's name."""
    return getattr(target, args[0].lower())(*args[1:])


def describe(error: BaseException) -> dict[str, str]:
    """An exception with its innermost calls."""
    calls = [f"{it.f_code.co_filename}:{line} in {it.f_code.co_name}" for it, line in walk_tb(error.__traceback__)]
    return {"error": f"{type(error).__name__}: {error}", "traceback": "\n".join(calls[-4:])}


def write(line: dict[str, Any]) -> None:
    """Writes a line of the protocol. An exception in a list of replies becomes an object."""
    print(json.dumps(line, default=describe), flush=True)


async def main() -> None:
    """Greets, and gives each request a task."""
    # The documentation of `retry` says that a command is retried after a timeout or a connection error.
    greeting = {"client": "redis-py asyncio", "version": redis.__version__, "resends": True}
    write({**greeting, "workloads": WORKLOADS, "advice": ADVICE})
    adapter, tasks = Adapter(), set()
    while text := await asyncio.to_thread(sys.stdin.readline):
        task = asyncio.create_task(adapter.answer(json.loads(text)))
        tasks.add(task)
        task.add_done_callback(tasks.discard)


asyncio.run(main())
