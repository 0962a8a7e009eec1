"""Adapter for the blocking ValkeyCluster of valkey-py.

Install: pip install valkey
Run:     rcsim test-client -- python valkey_py.py
"""

import json
import sys
import threading
from collections.abc import Callable
from traceback import walk_tb
from typing import Any

import valkey
from valkey import cluster

WORKLOADS = ["commands", "replica-reads", "pipelines", "scripts", "blocking-reads", "scans"]
WORKLOADS += ["pub-sub", "sharded-pub-sub", "sharded-unsubscribes"]
WORKLOADS += ["transactions"] if hasattr(cluster.ValkeyCluster, "transaction") else []
WORKLOADS += ["multi-key", "raw-commands", "bursts", "replica-pipelines", "password", "patterns", "unsubscribes"]
ADVICE = {
    "recovers in all-addresses-change": "dynamic_startup_nodes=False keeps the seeds",
    "healthy-shards in slot-unassigned, shard-lost": "require_full_coverage=False",
    "runs-once": "cluster_error_retry_attempts=1",
}
output = threading.Lock()


class Session:
    """One client, from `connect` to `close`."""

    def __init__(self, request: dict[str, Any]) -> None:
        timeout = request["timeout_ms"] / 1000
        options = {"socket_timeout": timeout, "socket_connect_timeout": timeout, "decode_responses": True}
        options["password"] = request.get("password")
        library: Any = cluster  # its signatures differ between releases
        seeds = [library.ClusterNode(seed["host"], seed["port"]) for seed in request["seeds"]]
        self.client = library.ValkeyCluster(startup_nodes=seeds, read_from_replicas=request["replicas"], **options)
        self.pubsub: Any = None
        self.pubsub_lock = threading.Lock()  # a PubSub object is not thread-safe
        self.closed = threading.Event()

    def perform(self, op: str, request: dict[str, Any]) -> Any:
        """Returns the result of a request."""
        if op == "command":
            return call(self.client, request["args"])
        if op in ("pipeline", "transaction"):
            with self.client.pipeline(transaction=op == "transaction") as pipeline:
                for args in request["commands"]:
                    call(pipeline, args)
                return pipeline.execute(raise_on_error=False)
        if op == "call":
            target = None if request["key"] else self.client.DEFAULT_NODE
            return self.client.execute_command(*request["args"], target_nodes=target)
        if op == "mget":
            return self.client.mget_nonatomic(request["keys"])
        if op == "script":
            return self.client.register_script(request["script"])(keys=[request["key"]], args=[request["arg"]])
        if op == "blpop":
            return self.client.blpop([request["key"]], request["seconds"])
        if op == "scan":
            return list(self.client.scan_iter(match=request["match"]))
        with self.pubsub_lock:
            if op == "close":
                self.closed.set()
                if self.pubsub is not None:
                    self.pubsub.close()
                return self.client.close()
            pubsub = self.pubsub or self.client.pubsub()
            call(pubsub, [op, request["channel"]])
            if self.pubsub is None:
                self.pubsub = pubsub
                poll = pubsub.get_sharded_message if op == "ssubscribe" else pubsub.get_message
                threading.Thread(target=self._listen, args=[poll], daemon=True).start()
        return None

    def _listen(self, poll: Callable[[], Any]) -> None:
        pause = 0.2  # an application subscribes to all its channels first; some releases depend on that
        while not self.closed.wait(pause):
            message = None
            try:
                with self.pubsub_lock:
                    message = None if self.closed.is_set() else poll()
            except Exception as error:
                print(repr(error), file=sys.stderr)
            pause = 0 if message else 0.02
            if message and message["type"] in ("message", "smessage", "pmessage"):
                write({"channel": message["channel"], "message": message["data"]})


def call(target: Any, args: list[str]) -> Any:
    """Calls the method that has the command's name."""
    return getattr(target, args[0].lower())(*args[1:])


def describe(error: BaseException) -> dict[str, str]:
    """An exception with its innermost calls."""
    calls = [f"{it.f_code.co_filename}:{line} in {it.f_code.co_name}" for it, line in walk_tb(error.__traceback__)]
    return {"error": f"{type(error).__name__}: {error}", "traceback": "\n".join(calls[-4:])}


def write(line: dict[str, Any]) -> None:
    """Writes a line of the protocol. An exception in a list of replies becomes an object."""
    with output:
        print(json.dumps(line, default=describe), flush=True)


def answer(request: dict[str, Any]) -> None:
    """Performs a request, and writes its result or error."""
    global session
    try:
        if request["op"] == "connect":
            session, result = Session(request), None
        else:
            result = session.perform(request["op"], request)
        write({"id": request["id"], "result": result})
    except Exception as error:
        write({"id": request["id"], **describe(error)})


session: Session
# The documentation of `cluster_error_retry_attempts` says that timeouts and connection errors are retried.
write({"client": "valkey-py", "version": valkey.__version__, "workloads": WORKLOADS, "resends": True, "advice": ADVICE})
for text in sys.stdin:
    threading.Thread(target=answer, args=[json.loads(text)], daemon=True).start()
