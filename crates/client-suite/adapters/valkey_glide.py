"""Adapter for the asyncio GlideClusterClient of Valkey GLIDE, 1.0 and later.

Install: pip install valkey-glide
Run:     rcsim test-client -- python valkey_glide.py
"""

import asyncio
import importlib
import importlib.metadata
import json
import os
import sys
from traceback import walk_tb
from typing import Any

glide: Any = importlib.import_module("glide")  # its names and signatures differ between releases
WORKLOADS = ["commands", "replica-reads", "transactions", "scripts", "blocking-reads", "scans"]
WORKLOADS += ["pub-sub", "sharded-pub-sub"] + (["pipelines"] if hasattr(glide, "ClusterBatch") else [])
WORKLOADS += ["multi-key", "raw-commands", "bursts", "cancellations", "password"]
ADVICE = {
    "recovers": "periodic_checks=PeriodicChecksManualInterval(1)",
    "redirects": "BatchRetryStrategy(retry_server_error=True) for batches",
}
clients: list[Any] = []
options: dict[str, Any] = {}
output = os.fdopen(os.dup(1), "w", buffering=1)


async def connect(channels: dict[Any, set[str]]) -> None:
    """Adds a client that subscribes to these channels."""
    configuration = glide.GlideClusterClientConfiguration
    subscriptions = configuration.PubSubSubscriptions(channels, deliver, None)
    clients.append(await glide.GlideClusterClient.create(configuration(pubsub_subscriptions=subscriptions, **options)))


async def perform(op: str, request: dict[str, Any]) -> Any:
    """Returns the result of a request."""
    if op == "command":
        return await call(clients[0], request["args"])
    if op in ("pipeline", "transaction"):
        has_batches = "pipelines" in WORKLOADS
        batch = glide.ClusterBatch(is_atomic=op == "transaction") if has_batches else glide.ClusterTransaction()
        for args in request["commands"]:
            call(batch, args)
        return await (clients[0].exec(batch, raise_on_error=False) if has_batches else clients[0].exec(batch))
    if op == "call":
        return await clients[0].custom_command(request["args"])
    if op == "mget":
        return await clients[0].mget(request["keys"])
    if op == "script":
        script = glide.Script(request["script"])
        return await clients[0].invoke_script(script, keys=[request["key"]], args=[request["arg"]])
    if op == "blpop":
        return await clients[0].blpop([request["key"]], request["seconds"])
    if op == "scan":
        cursor, keys = glide.ClusterScanCursor(), []
        while not cursor.is_finished():
            cursor, page = await clients[0].scan(cursor, match=request["match"])
            keys += page
        return keys
    if op == "connect":
        options["addresses"] = [glide.NodeAddress(seed["host"], seed["port"]) for seed in request["seeds"]]
        options["read_from"] = glide.ReadFrom.PREFER_REPLICA if request["replicas"] else glide.ReadFrom.PRIMARY
        options["request_timeout"] = request["timeout_ms"]
        options["credentials"] = glide.ServerCredentials(request["password"]) if "password" in request else None
        if hasattr(glide, "AdvancedGlideClusterClientConfiguration"):
            options["advanced_config"] = glide.AdvancedGlideClusterClientConfiguration(request["timeout_ms"])
        await connect({})
    elif op == "close":
        while clients:
            await clients.pop().close()
    elif hasattr(clients[0], op):
        await getattr(clients[0], op)({request["channel"]}, options["request_timeout"])
    else:  # older releases subscribe only when a client is created
        modes = glide.GlideClusterClientConfiguration.PubSubChannelModes
        await connect({modes.Exact if op == "subscribe" else modes.Sharded: {request["channel"]}})
    return None


def call(target: Any, args: list[str]) -> Any:
    """Calls the method that has the command's name."""
    return getattr(target, args[0].lower())(*args[1:])


def deliver(message: Any, _context: None) -> None:
    """Writes a message of a subscription."""
    write({"channel": message.channel, "message": message.message})


def describe(error: BaseException) -> dict[str, str]:
    """An exception with its innermost calls."""
    calls = [f"{it.f_code.co_filename}:{line} in {it.f_code.co_name}" for it, line in walk_tb(error.__traceback__)]
    return {"error": f"{type(error).__name__}: {error}", "traceback": "\n".join(calls[-4:])}


def write(line: dict[str, Any]) -> None:
    """Writes a line of the protocol. Bytes become text, and an exception in a list of replies becomes an object."""
    text = json.dumps(line, default=lambda part: part.decode() if isinstance(part, bytes) else describe(part))
    output.write(text + "\n")


async def answer(request: dict[str, Any]) -> None:
    """Performs a request, and writes its result or error."""
    limit = request["cancel_ms"] / 1000 if "cancel_ms" in request else None
    try:
        write({"id": request["id"], "result": await asyncio.wait_for(perform(request["op"], request), limit)})
    except Exception as error:
        write({"id": request["id"], **describe(error)})


async def main() -> None:
    """Greets, and gives each request a task."""
    os.dup2(2, 1)  # the library logs to standard output
    version = importlib.metadata.version("valkey-glide")
    write({"client": "valkey-glide", "version": version, "workloads": WORKLOADS, "advice": ADVICE})
    tasks = set()
    while text := await asyncio.to_thread(sys.stdin.readline):
        task = asyncio.create_task(answer(json.loads(text)))
        tasks.add(task)
        task.add_done_callback(tasks.discard)


asyncio.run(main())
