"""Measures users' programs inside the simulation, and beside it on real servers on 127.0.0.1.

`scripts/test-programs.sh --measure [PART...]` installs the libraries and starts this in their folder. The parts are
repeat, race, speed and real; the last takes five minutes, and needs redis-server and redis-cli in PATH.
"""

import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass

LOADS = {
    "redis-py, threads": ["python/bin/python", "load.py", "threads"],
    "redis-py, asyncio": ["python/bin/python", "load.py", "asyncio"],
    "valkey-glide": ["python/bin/python", "load.py", "glide"],
    "ioredis": ["node", "load.mjs"],
}
NODES = 6
# As in pause.json.
NODE_TIMEOUT_MS, PAUSE_AT_S, PAUSE_S = 2000, 9.5, 20


@dataclass
class Run:
    """The result and the cost of one simulation."""

    fingerprint: str
    output: str
    real_s: float
    processor_s: float


def simulate(scenario: str, program: list[str], *options: str, seed: int = 1, may_fail: bool = False) -> Run:
    """Runs a program, and ends this script on an unexpected exit code."""
    command = [os.environ["RCSIM"], "run", scenario, "--format=json", f"--seed={seed}", *options, "--", *program]
    before = os.times()
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    after = os.times()
    if done.returncode not in (0, int(may_fail)):
        sys.exit(f"{' '.join(command)}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
    report = json.loads(done.stdout)
    processor_s = after.children_user + after.children_system - before.children_user - before.children_system
    output = report["programs"][0]["output"]
    return Run(report["fingerprint"], output.strip(), after.elapsed - before.elapsed, processor_s)


def repeat() -> None:
    """Runs one seed ten times with each client."""
    for name, program in LOADS.items():
        fingerprints = [simulate("failover.json", [*program, "15"]).fingerprint for _ in range(10)]
        print(f"{name}: {fingerprints.count(fingerprints[0])} of 10 runs through a failover are equal")


def race() -> None:
    """Before 6.1, redis-py changes its table of nodes while another thread iterates over it."""
    for release in ("redis-6.0.0", "redis-6.1.0"):
        program, options = [*LOADS["redis-py, threads"], "6"], ["--set", f"timeline.app.env.PYTHONPATH={release}"]
        runs = [simulate("power-loss.json", program, *options, seed=seed, may_fail=True) for seed in range(1, 7)]
        print(f"{release}: a RuntimeError in {sum('RuntimeError' in run.output for run in runs)} of 6 seeds")


def speed() -> None:
    """Measures the processor time of rcsim and the program together."""
    for name, program in LOADS.items():
        start_s, minute_s = (simulate("quiet.json", [*program, seconds]).processor_s for seconds in ("0", "60"))
        print(f"{name}: starts in {start_s:.2f} s; {60 / minute_s:.1f} virtual seconds per processor second")
    run = simulate("quiet.json", ["node", "jobs.mjs"], "--set", "timeline.app.env.JOBS=720", "--set", "until=12m")
    print(f"BullMQ, 12 minutes: {run.processor_s:.1f} processor seconds")


def real() -> None:
    """Pauses the master of the guide's queue, on real servers and in the simulation."""
    for program in (["node", "jobs.mjs"], ["node", "confirmed-jobs.mjs"]):
        with real_cluster() as (addresses, first_master):
            start = time.monotonic()
            environment = {**os.environ, "RCSIM_NODES": ",".join(addresses)}
            with subprocess.Popen(program, env=environment, stdout=subprocess.PIPE, text=True) as process:
                time.sleep(PAUSE_AT_S)
                first_master.send_signal(signal.SIGSTOP)
                time.sleep(PAUSE_S)
                first_master.send_signal(signal.SIGCONT)
                output = process.communicate()[0].strip()
            print(f"{program[1]} on real servers, {time.monotonic() - start:.1f} s: {output}")
        run = simulate("pause.json", program, may_fail=True)
        print(f"{program[1]} simulated, {run.real_s:.1f} s: {run.output}")


@contextlib.contextmanager
def real_cluster() -> Iterator[tuple[list[str], subprocess.Popen[bytes]]]:
    """Yields the addresses of three masters and their replicas, and the process that has the first slots."""
    with contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(2 * NODES)]
        ports = [listener.getsockname()[1] for listener in listeners]
    with contextlib.ExitStack() as stack:
        servers = []
        for port, bus_port in zip(ports[:NODES], ports[NODES:], strict=True):
            command = (
                f"redis-server --bind 127.0.0.1 --port {port} --cluster-port {bus_port} --cluster-enabled yes "
                f"--cluster-node-timeout {NODE_TIMEOUT_MS} --repl-diskless-sync-delay 0 --logfile log"
            )
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            servers.append(stack.enter_context(subprocess.Popen(command.split(), cwd=folder)))
            stack.callback(servers[-1].kill)
        time.sleep(2)
        addresses = [f"127.0.0.1:{port}" for port in ports[:NODES]]
        create = ["redis-cli", "--cluster", "create", *addresses, "--cluster-replicas", "1", "--cluster-yes"]
        subprocess.run(create, stdout=subprocess.DEVNULL, check=True)
        time.sleep(5)
        yield addresses, servers[0]


if __name__ == "__main__":
    parts = {"repeat": repeat, "race": race, "speed": speed, "real": real}
    for part in sys.argv[1:] or parts:
        parts[part]()
