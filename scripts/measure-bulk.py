#!/usr/bin/env python3
"""Measures what data of real size cost real servers on 127.0.0.1, and the same in a simulation with the key `data`.

Needs redis-server and redis-cli in PATH, and twice the size in memory and on the disk.
"""

import argparse
import contextlib
import json
import math
import random
import re
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

SETTINGS = {"save": "", "repl-diskless-sync-delay": "0", "client-output-buffer-limit": "replica 32mb 0 0"}
MOVED_SLOTS = 300
LOOP = "loop from, MB/s"
FILL = "for i = ARGV[1], ARGV[2] do redis.call('SET', 'key:' .. i, ARGV[3]) end"


@dataclass
class Measurement:
    """The data of a real master, and the figures that were measured with them."""

    keys: int
    memory: int
    snapshot: int
    round_trip_us: int
    figures: dict[str, float]


class Server:
    """A real cluster node, with one connection to it."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as other:
            self.port, self.bus_port = one.getsockname()[1], other.getsockname()[1]
        self.start()
        self.id = self.call("CLUSTER", "MYID")

    def start(self) -> None:
        """Starts the process, which loads the files in its folder."""
        own = {"bind": "127.0.0.1", "port": self.port, "cluster-port": self.bus_port, "cluster-enabled": "yes"}
        options = [word for name, value in (SETTINGS | own).items() for word in (f"--{name}", str(value))]
        self.process = subprocess.Popen(["redis-server", *options], cwd=self.folder, stdout=subprocess.DEVNULL)
        wait_until(self.connect)

    def connect(self) -> bool:
        """Returns whether the server has accepted the connection."""
        with contextlib.suppress(ConnectionRefusedError):
            self.stream = socket.create_connection(("127.0.0.1", self.port)).makefile("rwb")
            return True
        return False

    def kill(self) -> None:
        """Ends the process without a save."""
        self.process.kill()
        self.process.wait()

    def call(self, *words: object) -> str:
        """Sends a command whose reply is no array."""
        parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        self.stream.write(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%b\r\n" % (len(it), it) for it in parts))
        self.stream.flush()
        line = self.stream.readline().decode().strip()
        if line[0] == "-":
            raise RuntimeError(f"{words[0]}: {line}")
        return self.stream.read(int(line[1:]) + 2).decode().strip() if line[0] == "$" and line != "$-1" else line[1:]

    def info(self, field: str) -> str:
        """One field of INFO."""
        return self.call("INFO").partition(f"\n{field}:")[2].partition("\r")[0]

    def is_ready(self) -> bool:
        """Whether it sees the cluster as up."""
        return "cluster_state:ok" in self.call("CLUSTER", "INFO")


@contextlib.contextmanager
def server() -> Iterator[Server]:
    """A node whose process and files are gone afterwards."""
    with tempfile.TemporaryDirectory() as folder:
        started = Server(Path(folder))
        try:
            yield started
        finally:
            started.kill()


def wait_until(is_done: Callable[[], bool]) -> float:
    """Returns the seconds waited."""
    start = time.monotonic()
    while not is_done():
        if time.monotonic() - start > 600:
            raise TimeoutError("a server did not get ready in ten minutes")
        time.sleep(0.01)
    return time.monotonic() - start


def lowest_failing_rate(fails: Callable[[float], bool]) -> float:
    """Bisects the write rates from 2 to 64 MB/s, to within 6 %."""
    low, high = 2.0, 64.0
    for _ in range(5):
        middle = math.sqrt(low * high)
        low, high = (low, middle) if fails(middle) else (middle, high)
    return math.sqrt(low * high)


def real_sync(master: Server, replica: Server, rate: float) -> float | None:
    """The seconds of an empty replica's full sync under writes in MB/s; None if the master drops it."""
    replica.kill()
    for file in replica.folder.glob("*.rdb"):
        file.unlink()
    wait_until(lambda: master.info("connected_slaves") == master.info("rdb_bgsave_in_progress") == "0")
    replica.start()
    # A second REPLICATE would abort the sync that has just begun, which looks like a full buffer.
    if "myself,slave" not in replica.call("CLUSTER", "NODES"):
        replica.call("CLUSTER", "REPLICATE", master.id)
    wait_until(lambda: master.info("rdb_bgsave_in_progress") == "1")
    syncs, start, written = master.info("sync_full"), time.monotonic(), 0

    def is_dropped() -> bool:
        return master.info("connected_slaves") == "0" or master.info("sync_full") != syncs

    def has_ended() -> bool:
        nonlocal written
        while written < (time.monotonic() - start) * rate * 1e6:
            master.call("SET", "written", bytes(50_000))
            written += 50_000
        return is_dropped() or replica.info("master_link_status") == "up"

    seconds = wait_until(has_ended)
    return None if is_dropped() else seconds


def reshard_options(source: str, target: str) -> str:
    """The options of redis-cli for these node IDs."""
    return f"--cluster-from {source} --cluster-to {target} --cluster-slots {MOVED_SLOTS} --cluster-yes"


def measure(megabytes: int, value_bytes: int, finds_loop: bool) -> Measurement:
    """Fills a master, and takes either the durations or the start of a loop of full syncs."""
    with server() as master, server() as replica, server() as target:
        master.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        for other in (replica, target):
            master.call("CLUSTER", "MEET", "127.0.0.1", other.port, other.bus_port)
        wait_until(lambda: master.is_ready() and replica.is_ready() and target.is_ready())
        keys, value = 0, random.Random(1).randbytes(value_bytes)
        while (memory := int(master.info("used_memory"))) < megabytes * 1e6:
            master.call("EVAL", FILL, 0, keys, keys + 4999, value)
            keys += 5000
        round_trip_us = round(1000 * wait_until(lambda: all(master.call("PING") for _ in range(1000))))
        figures = {"save, s": wait_until(lambda: bool(master.call("BGSAVE")))}
        figures["save, s"] += wait_until(lambda: master.info("rdb_bgsave_in_progress") == "0")
        figures["fork, ms"] = int(master.info("latest_fork_usec")) / 1000
        result = Measurement(keys, memory, (master.folder / "dump.rdb").stat().st_size, round_trip_us, figures)
        if finds_loop:
            result.figures = {LOOP: lowest_failing_rate(lambda rate: real_sync(master, replica, rate) is None)}
            return result
        master.kill()
        master.start()
        figures["load, s"] = wait_until(lambda: master.info("loading") == "0")
        figures["full sync, s"] = real_sync(master, replica, 0) or float("nan")
        wait_until(lambda: master.is_ready() and target.is_ready())
        line = f"redis-cli --cluster reshard 127.0.0.1:{master.port} {reshard_options(master.id, target.id)}"
        figures["reshard, s"] = wait_until(lambda: bool(subprocess.check_output(line.split())))
        return result


def simulate(rcsim: str, real: Measurement) -> dict[str, float]:
    """The same figures with rcsim's default rates. It gets only the size, the number of keys and the latency."""

    def run(*entries: dict[str, Any], rate: float = 0) -> list[dict[str, Any]]:
        writes = {"writes": f"{round(rate * 1e6)}B/s"} if rate else {}
        scenario = {
            "name": "bulk",
            "cluster": {
                "version": "redis-7.0",
                "masters": 2,
                "settings": SETTINGS,
                "nodes": [{"name": "n2", "slots": "none"}],
            },
            "data": {"bytes": f"{real.memory}B", "keys": real.keys} | writes,
            "network": {"latency": f"{real.round_trip_us // 2}us"},
            "timeline": entries,
            "until": f"{5 + real.memory // 25_000_000}s",
        }
        line = [rcsim, "run", "-", "--format", "ndjson"]
        ended = subprocess.run(line, input=json.dumps(scenario), capture_output=True, text=True, check=False)
        if not ended.stdout:
            raise RuntimeError(ended.stderr)
        return [json.loads(line) for line in ended.stdout.splitlines()]

    def seconds(events: list[dict[str, Any]], first: str, last: str) -> float:
        start, end = (next(it["at_ms"] for it in events if it.get("event") == name) for name in (first, last))
        return float(end - start) / 1000

    def is_dropped(rate: float) -> bool:
        return any(it.get("event") == "replica-dropped" for it in run(new_replica, rate=rate))

    new_replica = {"at": "0s", "crash": "n3", "for": "100ms"}
    if LOOP in real.figures:
        return {LOOP: lowest_failing_rate(is_dropped)}
    saved = run(
        {"at": "0s", "sh": "redis-cli -h n1 BGSAVE; redis-cli -h n1 INFO stats"},
        {"when": {"event": "rdb-saved"}, "crash": "n1", "for": "100ms"},
    )
    moved = run({"at": "0s", "cli": "--cluster reshard n1:6379 " + reshard_options("{id-of:n1}", "{id-of:n2}")})
    return {
        "save, s": seconds(saved, "fault-started", "rdb-saved"),
        "fork, ms": int(re.findall(r"latest_fork_usec:(\d+)", json.dumps(saved))[0]) / 1000,
        "load, s": seconds(saved, "loading-started", "data-loaded"),
        "full sync, s": seconds(run(new_replica), "full-resync", "replication-up"),
        "reshard, s": seconds(moved, "fault-started", "program-ended"),
    }


def main() -> None:
    """Prints the real figures, and the simulated ones beside them."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("megabytes", type=int, help="the master's used_memory")
    parser.add_argument("value_bytes", type=int, help="the length of each value, which does not compress")
    parser.add_argument("--loop", action="store_true", help="find the write rate from which full syncs fail")
    parser.add_argument("--rcsim", help="the command to compare with")
    parser.add_argument("--keep", type=Path, help="a file for the real figures; if it exists, no server runs")
    arguments = parser.parse_args()
    if arguments.keep and arguments.keep.exists():
        real = Measurement(**json.loads(arguments.keep.read_text()))
    else:
        real = measure(arguments.megabytes, arguments.value_bytes, arguments.loop)
        if arguments.keep:
            arguments.keep.write_text(json.dumps(asdict(real)) + "\n")
    print(f"{real.keys} keys, {real.memory} bytes, snapshot {real.snapshot}, round trip {real.round_trip_us} us")
    simulated = simulate(arguments.rcsim, real) if arguments.rcsim else {}
    for name, figure in real.figures.items():
        beside = f"  simulated {simulated[name]:7.2f}  {simulated[name] / figure - 1:+.0%}" if simulated else ""
        print(f"{name:16} real {figure:7.2f}{beside}")


if __name__ == "__main__":
    main()
