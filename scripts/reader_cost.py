#!/usr/bin/env python3
"""Checks that each reader's cost is linear: scripts/reader_cost.py RCSIM [PART OF A CASE'S NAME].

Each case gets an input and one that is ten times as large, under a cap of 4 GB. The figures are processor time, the
least of three runs, without the time for an input of size 1. The exit status is 1 if a ratio is above 15.
With --once in place of a name, each case runs once, and nothing is measured.
"""

import json
import os
import resource
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

MEMORY_CAP = 4_000_000_000
LARGEST_RATIO = 15
RUNS = 3
# Shorter times are mostly noise, so a ratio is taken against at least this.
SHORTEST_SECONDS = 0.005

Files = dict[str, str]


@dataclass
class Case:
    """A command, and its input for a size. `requests` are sent to the first node of `rcsim serve`."""

    name: str
    size: int
    command: str
    files: Callable[[int], Files] = lambda _: {}
    requests: Callable[[int], bytes] | None = None
    status: int = 0


def scenario(**keys: object) -> Files:
    """A scenario file with these keys."""
    return {"x.json": json.dumps({"name": "x", **keys}, indent=1)}


def faults(count: int) -> Files:
    """A timeline of short pauses."""
    timeline = [{"at": f"{1 + number}s", "pause": f"n{1 + number % 6}", "for": "10ms"} for number in range(count)]
    return scenario(timeline=timeline, until=f"{count + 2}s")


def dense_faults(count: int) -> Files:
    """A nemesis that injects a fault every millisecond."""
    kinds = dict.fromkeys(["pause", "crash", "partition", "clock"], 1)
    nemesis = {"from": "1s", "to": f"{1000 + count}ms", "gap": ["1ms"] * 2, "length": ["1ms"] * 2, "faults": kinds}
    return scenario(nemesis=nemesis, until=f"{2000 + count}ms")


def chain(count: int) -> Files:
    """Timeline entries that each wait for the next one."""
    links = [{"id": f"e{number}", "when": {"since": [f"e{number + 1}"]}, "heal": True} for number in range(count)]
    expect = [{"eventually": "slots-covered", "within": "1s", "of": f"e{number}"} for number in range(count)]
    return scenario(timeline=[*links, {"id": f"e{count}", "at": "1s", "heal": True}], expect=expect, until="3s")


def compose(count: int) -> Files:
    """A compose file with one node in each service."""
    command = "redis-server --cluster-enabled yes"
    services = (f"  node-{number}:\n    image: redis:7.0\n    command: {command}\n" for number in range(count))
    return {"compose.yml": "services:\n" + "".join(services)}


def variables(count: int) -> Files:
    """A service with variables from .env."""
    lines = "".join(f"      V{number}: ${{V{number}}}\n" for number in range(count))
    values = "".join(f"V{number}=1\n" for number in range(count))
    return {"compose.yml": compose(1)["compose.yml"] + "    environment:\n" + lines, ".env": values}


def conf(count: int) -> Files:
    """A service with a long redis.conf."""
    service = (
        "services:\n  a:\n    image: redis:7.0\n    command: redis-server /r.conf\n    volumes: [./r.conf:/r.conf]\n"
    )
    lines = "".join(f"# line {number}\ncluster-node-timeout {1000 + number}\n" for number in range(count))
    return {"compose.yml": service, "r.conf": "cluster-enabled yes\n" + lines}


def script(text: str) -> Files:
    """A scenario that runs this shell script."""
    return scenario(timeline=[{"at": "0s", "sh": text}], until="10ms")


def fuzzer(count: int) -> Files:
    """A file of valkey-fuzzer with failovers."""
    head = "scenario_id: x\ncluster:\n  num_shards: 3\n  replicas_per_shard: 1\noperations:\n"
    return {"x.yaml": head + "  - type: failover\n    target_node: shard-0-primary\n" * count}


def node_id(number: int) -> str:
    """The ID of the node with this number."""
    return f"{number + 1:040x}"


def address(number: int) -> str:
    """The address of the node with this number."""
    return f"10.0.{number >> 8}.{number & 255}:6379"


def table(count: int, myself: int = 0) -> str:
    """CLUSTER NODES of `count` masters with one replica each."""
    lines = []
    for number in range(2 * count):
        shard = number % count
        role = "master -" if number < count else f"slave {node_id(shard)}"
        slots = f"{16384 * shard // count}-{16384 * (shard + 1) // count - 1}" if number < count else ""
        flags = "myself," if number == myself else ""
        times = f"0 1700000000000 {shard + 1}"
        lines.append(f"{node_id(number)} {address(number)}@16379 {flags}{role} {times} connected {slots}\n")
    return "".join(lines)


def all_tables(lines: int) -> Files:
    """The tables of all nodes of a cluster, with about this many lines in all."""
    shards = max(1, round(lines**0.5 / 2))
    return {"x.txt": "\n".join(table(shards, node) for node in range(2 * shards))}


def log_line(at_ms: int, text: str, pid: int = 1) -> str:
    """One line of a master's log."""
    seconds, ms = divmod(at_ms, 1000)
    day, hour, minute = 1 + seconds // 86400, seconds // 3600 % 24, seconds // 60 % 60
    return f"{pid}:M {day:02} Jan 2024 {hour:02}:{minute:02}:{seconds % 60:02}.{ms:03} * {text}\n"


def outage(at_ms: int, node: int) -> str:
    """The lines for a FAIL of a node, and its end."""
    failed = log_line(at_ms, f"Marking node {node_id(node)} as failing (quorum reached).")
    return failed + log_line(at_ms + 9000, f"Clear FAIL state for node {node_id(node)}: replica is reachable again.")


def started(node: int) -> str:
    """The lines for the start of a node."""
    identity = log_line(0, f"Node configuration loaded, I'm {node_id(node)}", 1000 + node)
    return identity + log_line(2000, "Cluster state changed: ok", 1000 + node)


def log(part: Callable[[int], str]) -> Callable[[int], Files]:
    """A maker of logs that repeat this part."""
    return lambda count: {"x.log": "".join(map(part, range(count)))}


def resp(*words: str) -> bytes:
    """A command in RESP."""
    return (f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode()


CRASH = resp("RCSIM", "crash n6") + resp("RCSIM", "restart n6")
SERVE = "serve --port 0 --speed 0 --format json --until-eof"
CASES = [
    Case("scenario: timeline entries", 2000, "check x.json", faults),
    Case("scenario: entries that follow others", 500, "check x.json", chain),
    Case(
        "scenario: unknown keys", 5000, "check x.json", lambda n: scenario(**{f"k{i}": 1 for i in range(n)}), status=2
    ),
    Case("scenario: clients", 2000, "check x.json", lambda n: scenario(clients=[{"name": f"c{i}"} for i in range(n)])),
    Case(
        "scenario: nodes",
        200,
        "check x.json",
        lambda n: scenario(
            cluster={
                "masters": (n + 1) // 2,
                "nodes": [{"name": f"n{i + 1}", "clock": {"drift": "1ppm"}} for i in range(n)],
            }
        ),
    ),
    Case("run: faults", 300, "run x.json", faults),
    Case("run: faults of a nemesis", 9000, "run x.json", dense_faults),
    Case("compose: services", 100, "import compose compose.yml", compose),
    Case("compose: variables", 2000, "import compose compose.yml", variables),
    Case("redis.conf: lines", 8000, "import compose compose.yml", conf),
    Case("shell: lines", 3000, "run x.json", lambda n: script("".join(f"v{i}=$((1 + {i}))\n" for i in range(n)))),
    Case(
        "shell: rounds of a loop",
        3000,
        "run x.json",
        lambda n: script(f"for i in $(seq {n}); do echo $i; done | wc -l"),
    ),
    Case("valkey-fuzzer: operations", 100, "import fuzzer x.yaml", fuzzer),
    Case("paste: shards", 200, "doctor x.txt", lambda n: {"x.txt": table(n)}),
    Case(
        "paste: repeated tables", 100, "doctor x.txt", lambda n: {"x.txt": "\n".join(table(3, i % 6) for i in range(n))}
    ),
    Case("paste: lines, tables of all nodes", 2500, "doctor x.txt", all_tables),
    Case("logs: lines", 5000, "import logs x.log", log(lambda i: log_line(i * 1000, "DB saved on disk"))),
    Case("logs: outages", 200, "import logs x.log", log(lambda i: outage(i * 60_000, i % 5))),
    Case("logs: failed nodes", 200, "import logs x.log", log(lambda i: outage(i * 60_000, i))),
    Case(
        "logs: nodes",
        200,
        "import logs x.log",
        log(lambda i: "".join(f"n{i} | {line}\n" for line in started(i).splitlines())),
    ),
    Case("serve: commands", 10_000, SERVE, requests=lambda n: resp("SET", "b", "1") * n),
    Case("serve: words of a command", 50_000, SERVE, requests=lambda n: resp("RPUSH", "b", *["1"] * n)),
    Case("serve: crashes", 120, SERVE, requests=lambda n: CRASH * n),
]


def cap_memory() -> None:
    """Limits the address space of this process."""
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_CAP, MEMORY_CAP))


def send(port: int, requests: bytes) -> None:
    """Sends the requests, and waits for the reply to the last one."""
    with socket.create_connection(("127.0.0.1", port)) as connection:
        connection.sendall(requests + resp("ECHO", "last"))
        for line in connection.makefile("rb"):
            if line.startswith(b"-"):
                sys.exit(f"a request was refused: {line!r}")
            if line == b"last\r\n":
                return


def seconds(rcsim: str, case: Case, size: int) -> float:
    """The processor time of one run."""
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile() as errors:
        for name, text in case.files(size).items():
            Path(folder, name).write_text(text)
        process = subprocess.Popen(
            [rcsim, *case.command.split()],
            cwd=folder,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=errors,
            preexec_fn=cap_memory,
        )
        assert process.stdin
        assert process.stdout
        first_line = process.stdout.readline()
        reader = threading.Thread(target=process.stdout.read)
        reader.start()
        if case.requests:
            send(json.loads(first_line)["nodes"][0]["port"], case.requests(size))
        process.stdin.close()
        reader.join()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode != case.status and size > 1:
            errors.seek(0)
            sys.exit(f"{case.name}, size {size}: exit status {process.returncode}\n{errors.read(2000).decode()}")
        return usage.ru_utime + usage.ru_stime


def main() -> None:
    """Prints a row for each case."""
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    rcsim, wanted, worst = str(Path(sys.argv[1]).resolve()), "".join(sys.argv[2:]), 0.0
    if wanted == "--once":
        for case in CASES:
            seconds(rcsim, case, case.size)
        return
    print("| Input | Size | Time | Time for ten times the size | Ratio |\n|---|--:|--:|--:|--:|")
    for case in (case for case in CASES if wanted in case.name):
        sizes = (1, case.size, 10 * case.size)
        least, usual, tenfold = (min(seconds(rcsim, case, size) for _ in range(RUNS)) for size in sizes)
        usual, tenfold = max(usual - least, SHORTEST_SECONDS), tenfold - least
        worst = max(worst, tenfold / usual)
        times = f"{usual * 1000:,.0f} ms | {tenfold * 1000:,.0f} ms"
        print(f"| {case.name} | {case.size:,} | {times} | {tenfold / usual:.1f} |", flush=True)
    sys.exit(int(worst > LARGEST_RATIO))


if __name__ == "__main__":
    main()
