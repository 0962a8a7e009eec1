#!/usr/bin/env python3
"""Publishes to stopped peers, on three real servers on 127.0.0.1 and in a simulation, and compares the cost."""

import argparse
import contextlib
import json
import signal
import socket
import subprocess
import tempfile
import time
from dataclasses import dataclass

MESSAGES = 300
PUBLISH = ["EVAL", "return redis.call('publish', 'news', string.rep('x', 100000))", "0"]
SET = ["SET", "b", "1"]
INTERVAL_MS = 10
FIRST_MS = 2000


@dataclass
class Trial:
    """How many peers are stopped, and the value of cluster-link-sendbuf-limit."""

    stopped: int
    limit: str

    def settings(self) -> dict[str, str]:
        """The settings of all nodes."""
        return {"maxmemory": "16mb", "save": "", "cluster-link-sendbuf-limit": self.limit}


@dataclass
class Cost:
    """The most link memory in bytes, the number of messages after which a SET first got OOM, and the closed links."""

    peak: int
    oom_after: int | None
    closed: int

    def __str__(self) -> str:
        oom = f"OOM after {self.oom_after} messages" if self.oom_after else "no OOM"
        return f"{self.peak / 1e6:.1f} MB, {oom}, {self.closed} links closed"


class Server:
    """A real cluster node, with one connection to it. Its process and files end with the stack."""

    def __init__(self, binary: str, port: int, trial: Trial, stack: contextlib.ExitStack) -> None:
        settings = trial.settings() | {"bind": "127.0.0.1", "port": str(port), "cluster-enabled": "yes"}
        options = [word for name, value in settings.items() for word in (f"--{name}", value)]
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        self.process = stack.enter_context(subprocess.Popen([binary, *options], cwd=folder, stdout=subprocess.DEVNULL))
        stack.callback(self.process.kill)
        time.sleep(1)
        if self.process.poll() is not None:
            raise RuntimeError(f"the server on port {port} has exited; choose free ports with --port")
        self.stream = stack.enter_context(socket.create_connection(("127.0.0.1", port)).makefile("rwb"))

    def call(self, *words: str) -> str:
        """Sends a command whose reply is no array."""
        self.stream.write((f"*{len(words)}\r\n" + "".join(f"${len(it)}\r\n{it}\r\n" for it in words)).encode())
        self.stream.flush()
        line = self.stream.readline().decode().strip()
        return self.stream.read(int(line[1:]) + 2).decode() if line[0] == "$" else line


def field(info: str, name: str) -> int:
    """A number in the reply of INFO or CLUSTER INFO."""
    return int(info.partition(f"{name}:")[2].partition("\r")[0])


def measure(binary: str, port: int, trial: Trial) -> Cost:
    """The cost on real servers, which listen on three ports from this one."""
    with contextlib.ExitStack() as stack:
        first, *peers = [Server(binary, port + index, trial, stack) for index in range(3)]
        first.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for index in (1, 2):
            first.call("CLUSTER", "MEET", "127.0.0.1", str(port + index))
        # A master that has just met others waits up to five seconds before it serves.
        time.sleep(7)
        if first.call(*SET) != "+OK":
            raise RuntimeError("the real cluster has not come up")
        for peer in peers[: trial.stopped]:
            peer.process.send_signal(signal.SIGSTOP)
        cost = Cost(0, None, 0)
        for count in range(1, MESSAGES + 1):
            first.call(*PUBLISH)
            if cost.oom_after is None and first.call(*SET).startswith("-OOM"):
                cost.oom_after = count
            cost.peak = max(cost.peak, field(first.call("INFO", "memory"), "mem_cluster_links"))
            time.sleep(INTERVAL_MS / 1000)
        cost.closed = field(first.call("CLUSTER", "INFO"), "total_cluster_links_buffer_limit_exceeded")
        return cost


def simulate(rcsim: str, version: str, trial: Trial) -> Cost:
    """The cost in the model."""
    publish = {"node": "n1", "argv": PUBLISH}
    scenario = {
        "name": "messages for stopped peers",
        "cluster": {"replicas": 0, "version": version, "settings": trial.settings()},
        "timeline": [
            {"at": "1s", "pause": ["n2", "n3"][: trial.stopped], "for": "4500ms"},
            {"every": f"{INTERVAL_MS}ms", "from": f"{FIRST_MS}ms", "times": MESSAGES, "command": publish},
        ],
        "until": "6s",
        "end": "until",
    }
    command = [rcsim, "run", "-", "-q", "--format", "json"]
    run = json.loads(
        subprocess.run(command, input=json.dumps(scenario), stdout=subprocess.PIPE, text=True, check=True).stdout
    )
    shards = [shard for outage in run["answer"]["write_outages"] for shard in outage["shards"]]
    full_ms = [shard["from_ms"] for shard in shards if shard["cause"] == "out-of-memory"]
    return Cost(
        peak=max(backlog["peak_bytes"] for backlog in run["answer"]["link_backlogs"]),
        oom_after=int((full_ms[0] - FIRST_MS) // INTERVAL_MS) + 1 if full_ms else None,
        # Both ends of a link record its closing.
        closed=run["coverage"].get("link-down", 0) // 2,
    )


def main() -> None:
    """Prints both costs for each trial."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", help="the path of redis-server or valkey-server")
    parser.add_argument("version", help="its name in a scenario, such as redis-7.0")
    parser.add_argument("--rcsim", default="rcsim", help="the path of rcsim")
    parser.add_argument("--port", type=int, default=31000, help="the first of three free ports")
    arguments = parser.parse_args()
    for trial in (Trial(1, "0"), Trial(2, "0"), Trial(1, "4mb")):
        print(f"{trial.stopped} stopped, limit {trial.limit}")
        print(f"  real       {measure(arguments.server, arguments.port, trial)}")
        print(f"  simulated  {simulate(arguments.rcsim, arguments.version, trial)}")


if __name__ == "__main__":
    main()
