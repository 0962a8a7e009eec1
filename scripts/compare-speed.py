#!/usr/bin/env python3
"""Compares the speed of two versions of rcsim, and prints the tables of docs/reference/performance.md.

Each version is a commit of this repository or the path of a program. A commit is built with `cargo install`, and also
as the dependency of an empty crate, and both builds are timed. The two versions then take turns on one core. Times are
processor seconds, and each figure is the median of all rounds. The last two rows need redis-server and redis-benchmark.

With --growth it takes one version, and measures what ten times the minutes or the faults cost. It then fails if any row
takes more than twelve times the time or the memory.
"""

import argparse
import json
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

REPOSITORY = Path(__file__).resolve().parent.parent
PORT = 31700
# These exit codes mean that rcsim has refused its input, that it has crashed, or that cargo has failed.
ERRORS = (2, 70, 101)
# Ten times the work may cost so many times the time, and so many times the memory.
MOST_GROWTH = 12

Json = dict[str, Any]


@dataclass
class Cost:
    """The processor time of a process and its children, and the most memory that one of them had."""

    seconds: float
    mebibytes: float


@dataclass
class Work:
    """A row of the table. `{file}` in its command stands for the input, which `text` writes for a size."""

    name: str
    command: str
    text: Callable[[int], str] = lambda _: ""
    size: int = 1
    # Whether the work is also measured at a tenth of its size.
    has_growth: bool = False
    # A short command is repeated within each round.
    repeats: int = 1
    # Whether only the new version is measured, because the old one may lack the command.
    is_new: bool = False


def scenario(until: str, timeout: str, clients: list[Json], **keys: Any) -> str:
    """A scenario that states all defaults which differ between versions, so that each version does the same work."""
    settings = {"cluster-node-timeout": timeout, **keys.pop("settings", {})}
    cluster = {"version": "redis-7.0", **keys.pop("cluster", {}), "settings": settings}
    clients = [{"concurrency": 1, **client} for client in clients]
    fixed = {"disk": {"fsync": "1ms"}, "end": "judged" if "nemesis" in keys else "until"}
    return json.dumps({"name": "timed", "cluster": cluster, "clients": clients, "until": until, **fixed, **keys})


def random_faults(seconds: int, clients: list[Json], **keys: Any) -> str:
    """Crashes, pauses and partitions from the start to the end."""
    nemesis = {"from": "4s", "to": f"{seconds - 12}s", "faults": {"crash": 2, "pause": 1, "partition": 2}}
    return scenario(f"{seconds}s", "3s", clients, nemesis=nemesis, **keys)


def durability(seconds: int) -> str:
    """A scenario that fails with most seeds, because it allows no lost write."""
    return random_faults(seconds, [{"name": "shop", "rate": "30/s"}], expect=[{"lost-acknowledged-writes": 0}])


def soak(seconds: int) -> str:
    """Counters and registers under random faults."""
    clients = [{"name": "hits", "workload": "counters", "rate": "60/s"}, {"name": "web", "rate": "40/s"}]
    return random_faults(seconds, clients)


def busy_durability(seconds: int) -> str:
    """The same with the default client and node timeout, and with an AOF."""
    nemesis = {"from": "10s", "to": f"{seconds - 30}s", "faults": {"power-off": 1, "pause": 1, "partition": 1}}
    keys = {"nemesis": nemesis, "settings": {"appendonly": "yes"}, "expect": [{"lost-acknowledged-writes": 0}]}
    return scenario(f"{seconds}s", "15s", [{"name": "app"}], **keys)


def large_durability(gigabytes: int) -> str:
    """A scenario that allows no lost write, in a cluster with much data in each shard."""
    data = {"bytes": f"{gigabytes}GB", "keys": gigabytes * 500_000}
    return random_faults(70, [{"name": "shop", "rate": "25/s"}], data=data, expect=[{"lost-acknowledged-writes": 0}])


def short_scenario(_: int) -> str:
    """A master loses power for good, and the scenario ends soon after the failover."""
    return scenario("6s", "1500ms", [], timeline=[{"at": "1s", "power-off": "n3"}], end="judged")


def many_faults(count: int) -> str:
    """A timeline on which the nodes take turns to crash or to be paused."""
    kinds = ["crash", "crash", "pause"]
    timeline = [
        {"at": f"{4 + 9 * number}s", kinds[number % 3]: f"n{1 + number * 3 % 7 % 6}", "for": f"{1 + number % 5}s"}
        for number in range(count)
    ]
    return scenario(f"{9 * count + 15}s", "3s", [{"name": "web", "rate": "15/s"}], timeline=timeline)


def one_crash(seconds: int, clients: list[Json]) -> str:
    """A master is down for a while, and the rest of the run is healthy."""
    return scenario(f"{seconds}s", "4s", clients, timeline=[{"at": "15s", "crash": "n2", "for": "12s"}])


def five_keys(workload: str, minutes: int) -> str:
    """A client that keeps its rate on few keys, while each master in turn is paused, and then one crashes."""
    client = {"name": "app", "workload": workload, "keys": 5, "concurrency": 100_000}
    pauses = [{"at": f"{5 * number}s", "pause": f"n{number}", "for": "3s"} for number in (1, 2, 3)]
    return scenario(f"{minutes}min", "4s", [client], timeline=[*pauses, {"at": "25s", "crash": "n1", "for": "12s"}])


def short_pauses(thousands: int) -> str:
    """A nemesis pauses a node in each millisecond, which never leads to a failover."""
    nemesis = {"from": "1s", "to": f"{1 + thousands}s", "faults": {"pause": 1}, "gap": ["1ms"] * 2}
    return scenario(f"{2 + thousands}s", "15s", [], nemesis={**nemesis, "length": ["1ms"] * 2})


def many_keys(count: int) -> str:
    """One client writes each key about three times."""
    writer = {"name": "cache", "keys": count, "reads": "1/10", "rate": f"{count // 12}/s", "concurrency": 128}
    return one_crash(40, [writer])


def many_clients(count: int) -> str:
    """Each client has few keys, and sends few requests."""
    return one_crash(45, [{"name": f"pod{number}", "keys": 20, "rate": "8/s"} for number in range(count)])


def idle(nodes: int, seconds: int, **keys: Any) -> str:
    """A cluster in three zones, without clients."""
    return scenario(f"{seconds}s", "4s", [], cluster={"masters": nodes // 2, "zones": 3}, **keys)


def node_table(nodes: int) -> str:
    """The reply to CLUSTER NODES in a cluster whose last master has failed."""
    masters = nodes // 2
    lines = []
    for index in range(nodes):
        shard = index // 2
        is_master = index % 2 == 0
        has_failed = is_master and shard == masters - 1
        flags = "myself," * (index == 0) + ("master" if is_master else "slave") + ",fail" * has_failed
        master = "-" if is_master else f"{index:040x}"
        times = "1799999990000 1799999985000" if has_failed else "0 1800000000000"
        link = "disconnected" if has_failed else "connected"
        slots = f" {shard * 16384 // masters}-{(shard + 1) * 16384 // masters - 1}" if is_master else ""
        address = f"192.0.2.{index + 1}:7000@17000"
        lines.append(f"{index + 1:040x} {address} {flags} {master} {times} {shard + 1} {link}{slots}\n")
    return "".join(lines)


RUN = "run {file} --seed 3 -q"
REVIEW = "review {file} --set zones=3 --data 4GB"
REDIS_CONF = 'appendonly yes\nsave ""\ncluster-node-timeout 5000\n'
ZONE_CUT = [{"at": "3s", "partition": [["zone:b"], ["*"]], "for": "10s"}]
DOCTOR = Work("doctor, 200 nodes", "doctor {file}", node_table, 200)
WORKS = [
    Work("the default search, 300 seeds", "explore --seed 5000 --seeds 300 --jobs 1 --set version=redis-7.0"),
    Work("a sweep of a scenario, 300 seeds", "explore {file} --seeds 300 --jobs 1", durability, 60),
    Work("a sweep of a short scenario, 1,000 seeds", "explore {file} --seeds 1000 --jobs 1", short_scenario),
    Work("a sweep with the default client, 60 seeds", "explore {file} --seeds 60 --jobs 1", busy_durability, 150),
    Work("a sweep with 4 GB in each shard, 60 seeds", "explore {file} --seeds 60 --jobs 1", large_durability, 4),
    Work("the report of a failing run with the default client", "run {file} --seed 2", busy_durability, 150),
    Work("`explain` with 4 GB in each shard", "explain {file} --seed 3", large_durability, 4),
    Work("`shrink` with 4 GB in each shard", "shrink {file} --seed 3", large_durability, 4),
    Work("40 minutes with random faults", RUN, soak, 2400, has_growth=True),
    Work("2,000 faults on a timeline", RUN, many_faults, 2000, has_growth=True),
    Work("4 minutes of the workload `locks`", RUN, lambda _: one_crash(240, [{"name": "jobs", "workload": "locks"}])),
    DOCTOR,
    Work(
        "an hour with two clients",
        RUN,
        lambda seconds: one_crash(seconds, [{"name": "web"}, {"name": "hits", "workload": "counters"}]),
        3600,
        has_growth=True,
    ),
    Work("start-up", "run {file}", lambda _: scenario("1ms", "15s", []), repeats=30),
    Work("150,000 keys", RUN, many_keys, 150_000, has_growth=True),
    Work("800 clients", RUN, many_clients, 800, has_growth=True),
    Work("a zone cut off among 200 nodes", RUN, lambda _: idle(200, 28, timeline=ZONE_CUT)),
    Work("`explain`, 5 minutes with random faults", "explain {file} --seed 3", durability, 300),
    Work("`shrink`, the same run", "shrink {file} --seed 3", durability, 300),
    Work("6 idle nodes for 8 hours", RUN, lambda _: idle(6, 8 * 3600)),
    Work("400 idle nodes for 20 s", RUN, lambda _: idle(400, 20)),
    Work("6 server binaries for 90 s with faults", RUN + " --server redis-server", durability, 90),
    Work("`serve`, 300,000 pipelined SETs", f"serve --speed 0 --port {PORT} --set version=redis-7.0"),
    Work("`review`, 12 nodes with 4 GB each", REVIEW + " --set masters=6", lambda _: REDIS_CONF, is_new=True),
    Work("`review`, 100 nodes with 4 GB each", REVIEW + " --set masters=50", lambda _: REDIS_CONF, is_new=True),
]
WORKLOADS = [
    "registers",
    "counters",
    "lists",
    "multi-key",
    "transactions",
    "sessions",
    "rate-limiter",
    "cache-aside",
    "sets",
    "hashes",
    "leaderboards",
    "streams",
    "queues",
    "locks",
]
# The JSON report includes the check for linearizability.
GROWING_WORKS = [
    *(Work(f"`{it}`, 50 minutes", RUN + " --format json", partial(five_keys, it), 50) for it in WORKLOADS),
    Work("50,000 short pauses", RUN, short_pauses, 50),
]


def cost_of(process: subprocess.Popen[bytes]) -> Cost:
    """Waits for a process, and fails if it has ended with an error."""
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode in ERRORS:
        sys.exit(f"{process.args!r} has failed with exit code {process.returncode}")
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def start(rcsim: Path, work: Work, size: int, folder: Path, stdout: int) -> subprocess.Popen[bytes]:
    """Starts the command of a row on one core."""
    file = folder / "input"
    file.write_text(work.text(size))
    core = str(min(os.sched_getaffinity(0)))
    command = ["taskset", "-c", core, str(rcsim), *(word.format(file=file) for word in work.command.split())]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=stdout, stderr=subprocess.DEVNULL, cwd=folder)


def load_server(server: subprocess.Popen[bytes]) -> None:
    """Sends requests to `rcsim serve` as soon as it listens, and then ends it."""
    while server.poll() is None:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", PORT)) == 0:
                break
        time.sleep(0.05)
    options = f"-h 127.0.0.1 -p {PORT} --cluster -c 24 -P 20 -t set -r 50000 -n 300000 -q"
    try:
        subprocess.run(["redis-benchmark", *options.split()], check=True, capture_output=True)
    finally:
        server.terminate()


def measure(rcsim: Path, work: Work, size: int, folder: Path) -> Cost:
    """One round of a row."""
    costs = []
    for _ in range(work.repeats):
        process = start(rcsim, work, size, folder, subprocess.DEVNULL)
        if work.command.startswith("serve"):
            load_server(process)
        costs.append(cost_of(process))
    return median(costs)


def median(costs: list[Cost]) -> Cost:
    """The median of each figure."""
    return Cost(statistics.median(it.seconds for it in costs), statistics.median(it.mebibytes for it in costs))


def seconds_to_diagnosis(rcsim: Path, folder: Path) -> float:
    """The real time until doctor prints its first line."""
    began = time.monotonic()
    with start(rcsim, DOCTOR, DOCTOR.size, folder, subprocess.PIPE) as doctor:
        assert doctor.stdout is not None
        doctor.stdout.readline()
        doctor.terminate()
        return time.monotonic() - began


def build(commit: str, folder: Path) -> Path:
    """Installs a commit, builds it as a library, and prints the time of each."""
    url = REPOSITORY.as_uri()
    revision = subprocess.check_output(["git", "rev-parse", commit], cwd=REPOSITORY, text=True).strip()
    user = folder / "user"
    (user / "src").mkdir(parents=True)
    (user / "src/lib.rs").write_text("pub use rcsim;\n")
    dependency = f'rcsim = {{ git = "{url}", rev = "{revision}", features = ["proptest"] }}'
    (user / "Cargo.toml").write_text(f'[package]\nname = "user"\nedition = "2024"\n[dependencies]\n{dependency}\n')

    install = [
        "cargo",
        "install",
        "-q",
        "--locked",
        "--git",
        url,
        "--rev",
        revision,
        "--root",
        str(folder),
        "rcsim-cli",
    ]
    installed = cost_of(subprocess.Popen(install, cwd=folder))
    library = cost_of(subprocess.Popen(["cargo", "build", "-q"], cwd=user))
    print(f"{commit}: cargo install {installed.seconds:.0f} s, the library's first build {library.seconds:.0f} s")
    return folder / "bin/rcsim"


def compare(old: Path, new: Path, works: list[Work], rounds: int, folder: Path) -> None:
    """Prints the table."""
    print("| Work | Seconds | MiB | Old seconds ÷ new | Seconds and MiB ÷ those of a tenth |\n|---|--:|--:|--:|--:|")
    for work in works:
        if work.is_new:
            cost = median([measure(new, work, work.size, folder) for _ in range(rounds)])
            print(f"| {work.name} | {cost.seconds:.3g} | {cost.mebibytes:.0f} | | |", flush=True)
            continue
        turns = [(old, work.size), (new, work.size)] + [(new, work.size // 10)] * work.has_growth
        costs = [[measure(rcsim, work, size, folder) for rcsim, size in turns] for _ in range(rounds)]
        before, after, *tenth = (median(list(column)) for column in zip(*costs, strict=True))
        growth = "".join(f"{after.seconds / it.seconds:.1f}, {after.mebibytes / it.mebibytes:.1f}" for it in tenth)
        figures = f"{after.seconds:.3g} | {after.mebibytes:.0f} | {before.seconds / after.seconds:.2f} | {growth}"
        print(f"| {work.name} | {figures} |", flush=True)
    if DOCTOR in works:
        print(f"\nDoctor prints its first line after {seconds_to_diagnosis(new, folder):.2f} s of real time.")


def has_linear_growth(rcsim: Path, works: list[Work], rounds: int, folder: Path) -> bool:
    """Prints the table of growth, and returns whether all rows are within the limit."""
    print("| Work | Seconds | MiB | Time ÷ that of a tenth | Memory ÷ that of a tenth |\n|---|--:|--:|--:|--:|")
    factors = []
    for work in works:
        costs = [[measure(rcsim, work, size, folder) for size in (work.size, work.size // 10)] for _ in range(rounds)]
        whole, tenth = (median(list(column)) for column in zip(*costs, strict=True))
        of_time = whole.seconds / tenth.seconds
        of_memory = whole.mebibytes / tenth.mebibytes
        figures = f"{whole.seconds:.2g} | {whole.mebibytes:.0f} | {of_time:.1f} | {of_memory:.1f}"
        print(f"| {work.name} | {figures} |", flush=True)
        factors += [of_time, of_memory]
    return all(factor <= MOST_GROWTH for factor in factors)


def program(version: str, folder: Path) -> Path:
    """The program of a version, which is built in the folder if it is a commit."""
    return Path(version).resolve() if Path(version).is_file() else build(version, folder)


def main() -> None:
    """Reads the arguments, builds what is no program yet, and compares."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", help="a commit, or the path of an rcsim program")
    parser.add_argument("new", nargs="?", default="HEAD", help="the same; HEAD by default")
    parser.add_argument("--growth", action="store_true", help="measure how the cost of the first version grows")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", default="", metavar="TEXT", help="measure only the rows that contain this text")
    arguments = parser.parse_args()

    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        works = [work for work in (GROWING_WORKS if arguments.growth else WORKS) if arguments.only in work.name]
        old = program(arguments.old, folder / "old")
        if not arguments.growth:
            compare(old, program(arguments.new, folder / "new"), works, arguments.rounds, folder)
        elif not has_linear_growth(old, works, arguments.rounds, folder):
            sys.exit(f"ten times the work has cost more than {MOST_GROWTH} times the time or the memory")


if __name__ == "__main__":
    main()
