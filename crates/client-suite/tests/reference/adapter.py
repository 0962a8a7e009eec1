"""Adapter for the reference client: rcsim test-client -- python3 adapter.py [--defect NAME ...]."""

from __future__ import annotations

import argparse
import json
import queue
import sys
import threading
import time
from typing import Any

from client import Client
from connection import DEADLINE, Command, Reply
from defects import DEFECTS

WORKLOADS = ["commands", "replica-reads", "pipelines", "transactions", "scripts", "blocking-reads", "scans"]
WORKLOADS += ["pub-sub", "sharded-pub-sub", "patterns", "unsubscribes", "sharded-unsubscribes"]
WORKLOADS += ["watches", "multi-key", "raw-commands", "cancellations", "password", "bursts", "replica-pipelines"]
# More than the requests that rcsim has under way at once.
WORKERS = 25


class Adapter:
    """Holds the client from `connect` to `close`."""

    def __init__(self, client_type: type[Client]) -> None:
        self._client_type = client_type
        self._client: Client
        self._output = threading.Lock()

    def write(self, **line: Any) -> None:
        """Writes a line of the protocol. An exception in a list of replies becomes an object."""
        with self._output:
            print(json.dumps(line, default=lambda error: {"error": repr(error)}), flush=True)

    def serve(self, requests: queue.SimpleQueue[dict[str, Any]]) -> None:
        """Performs requests, and writes the result or error of each."""
        while request := requests.get():
            self._answer(request)

    def _answer(self, request: dict[str, Any]) -> None:
        DEADLINE.set(time.monotonic() + request["cancel_ms"] / 1000 if "cancel_ms" in request else None)
        try:
            self.write(id=request["id"], result=self._perform(request["op"], request))
        except Exception as error:
            self.write(id=request["id"], error=repr(error))

    def _perform(self, op: str, request: dict[str, Any]) -> Reply:
        if op == "command":
            return self._client.command(request["key"], request["args"])
        if op == "pipeline":
            return self._client.pipeline(request["commands"])
        if op == "transaction":
            return self._client.transaction(request["key"], request["commands"])
        if op == "call":
            return self._client.call(request["key"], request["args"])
        if op == "mget":
            return self._client.mget(request["keys"])
        if op == "watch":
            return self._client.watch(request["key"], lambda: decide(request))
        if op == "script":
            return self._client.script(request["script"], request["key"], str(request["arg"]))
        if op == "blpop":
            return self._client.command(request["key"], ["BLPOP", request["key"], str(request["seconds"])])
        if op == "scan":
            return self._client.scan(request["match"])
        if op == "connect":
            seeds = [(seed["host"], seed["port"]) for seed in request["seeds"]]
            timeout = request["timeout_ms"] / 1000
            self._client = self._client_type(seeds, timeout, request["replicas"], request.get("password"))
        elif op == "close":
            self._client.close()
        elif op.endswith("unsubscribe"):
            self._client.unsubscribe(request["channel"])
        else:
            self._client.subscribe(op.upper(), request["channel"], self._deliver)
        return None

    def _deliver(self, channel: str, message: str) -> None:
        self.write(channel=channel, message=message)


def decide(request: dict[str, Any]) -> list[Command]:
    """The application's part of a watched transaction."""
    time.sleep(request["pause_ms"] / 1000)
    return list(request["commands"])


def main() -> None:
    """Greets, and hands each request to a free thread."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--defect", choices=DEFECTS, nargs="+", default=[])
    defects = parser.parse_args().defect
    adapter = Adapter(type("TestedClient", (*(DEFECTS[name] for name in defects), Client), {}))
    adapter.write(client="reference", version="+".join(defects) or "sound", workloads=WORKLOADS)
    requests: queue.SimpleQueue[dict[str, Any]] = queue.SimpleQueue()
    for _ in range(WORKERS):
        threading.Thread(target=adapter.serve, args=[requests], daemon=True).start()
    for line in sys.stdin:
        requests.put(json.loads(line))


if __name__ == "__main__":
    main()
