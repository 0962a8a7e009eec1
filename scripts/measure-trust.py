#!/usr/bin/env python3
"""Measures the figures of docs/concepts/trust.md that need no reader.

It runs the commands of each measurement, and shows their output. docs/internals/evaluation.md explains how to read it.
The default seeds and sizes are those of the manual. Before a release, choose a --seed that nobody has used yet.

The script gives no verdict: a command that finds a difference has still measured something, so read its output. The
script exits with 2 if a command was refused or has crashed.
"""

from __future__ import annotations

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# The exit codes of a usage error, a panic of rcsim, and a program that could not start.
ERRORS = (2, 70, 126, 127)

Command = list[object]


@dataclass
class Setup:
    """What the command line has chosen."""

    rcsim: str
    xtask: list[str]
    test: str
    servers: list[str]
    scenarios: list[Path]
    planted: Path | None
    seed: int
    scale: float
    scratch: Path

    def size(self, default: int) -> int:
        """The size of a sample."""
        return max(1, round(default * self.scale))

    def seeds(self, default: int) -> Command:
        """The options for a sample of seeds."""
        return ["--seed", self.seed, "--seeds", self.size(default)]

    def server_options(self) -> Command:
        """The options that name all servers."""
        return [word for server in self.servers for word in ("--server", server)]


def model_of(server: str) -> str:
    """The name that a scenario has for the version of this server."""
    text = subprocess.run([server, "--version"], capture_output=True, text=True, check=True).stdout
    match = re.match(r"(\w+) server v=(\d+\.\d+)", text)
    if not match:
        sys.exit(f"error: {server} is neither redis-server nor valkey-server: its --version prints {text!r}")
    return f"{match[1].lower()}-{match[2]}"


def failovers(setup: Setup) -> Iterator[Command]:
    """Failover times, lost writes and bus traffic, against those of real clusters."""
    yield [*setup.xtask, "fidelity", "--seeds", setup.size(200)]


def mass_failures(setup: Setup) -> Iterator[Command]:
    """Whether 128 shards recover when 63 masters fail at once."""
    sweep = [setup.rcsim, "explore", "crates/sim/runner/benches/128-shards.json", "--quiet"]
    # The first is the default. A scenario that gives it is not repeated with other disks.
    yield [*sweep, *setup.seeds(5), "--set", 'disk.fsync={"uniform": ["300us", "1200us"]}']
    yield [*sweep, *setup.seeds(2), "--set", "disk.fsync=5ms"]
    yield [*sweep, *setup.seeds(2), "--set", "disk.fsync=5ms", "--set", "cluster.version=valkey-9.1"]


def link_memory(setup: Setup) -> Iterator[Command]:
    """The memory of messages for a peer that does not read."""
    for server in setup.servers:
        yield ["scripts/measure-link-memory.py", server, model_of(server), "--rcsim", setup.rcsim]


def bulk(setup: Setup) -> Iterator[Command]:
    """The times of saves, loads and syncs. The machine should be idle."""
    for megabytes in (150, 800):
        yield ["scripts/measure-bulk.py", setup.size(megabytes), 1000, "--rcsim", setup.rcsim]


def lockstep(setup: Setup) -> Iterator[Command]:
    """The cluster protocol, turn by turn."""
    for server in setup.servers:
        yield [*setup.xtask, "lockstep", "--server", server, *setup.seeds(10)]


def commands(setup: Setup) -> Iterator[Command]:
    """The replies to random commands."""
    for server in setup.servers:
        yield [*setup.xtask, "differential", "--server", server, *setup.seeds(40)]


def scenarios(setup: Setup) -> Iterator[Command]:
    """The results of the examples and the lessons on server binaries."""
    yield [*setup.xtask, "scenarios", "lessons/", "course/", *setup.server_options()]


def profiles(setup: Setup) -> Iterator[Command]:
    """Simulated clients, against the recorded figures of real libraries."""
    yield ["scripts/compare-profiles.py", "--rcsim", setup.rcsim, "table", "tests/data/reference/client_libraries.csv"]


def shell(setup: Setup) -> Iterator[Command]:
    """Generated scripts, against bash, dash and BusyBox."""
    yield [setup.test, "--tier", "needs real shells", "real_shells"]


def false_alarms(setup: Setup) -> Iterator[Command]:
    """Unexplained findings of the default search, on the model and on server binaries."""
    yield [setup.rcsim, "explore", "--quiet", *setup.seeds(5000)]
    for server in setup.servers:
        yield [setup.rcsim, "explore", "--quiet", "--server", server, *setup.seeds(25)]


def safeguards(setup: Setup) -> Iterator[Command]:
    """The missing safeguards that the default search notices."""
    search = ["--scenario", "tests/data/search-on-redis-7.0.json"]
    yield [setup.rcsim, "ablate", "--blind", *search, "--seed", setup.seed, "--budget", f"{setup.size(2)}s"]


def planted_bugs(setup: Setup) -> Iterator[Command]:
    """The planted bugs that the default search finds, and that the invariants notice."""
    yield ["scripts/planted-bugs.py", setup.planted, *setup.seeds(600), *range(251, 281)]
    yield ["scripts/planted-bugs.py", setup.planted, "--proofs", *range(151, 191)]


def properties(setup: Setup) -> Iterator[Command]:
    """The share of generated cases that reach a failover."""
    yield [setup.test, "--tier", "long", "--nocapture", "a_third_of_256_cases_fail_over"]


def programs(setup: Setup) -> Iterator[Command]:
    """What a job queue loses in the simulation, and on real servers."""
    yield ["env", f"RCSIM={setup.rcsim}", "scripts/test-programs.sh", "--measure", "real"]


def doctor(setup: Setup) -> Iterator[Command]:
    """Whether doctor notices lost data, and whether its repairs lose more."""
    yield [*setup.xtask, "incidents", "doctor", *setup.server_options(), *setup.seeds(100)]
    script = ["scripts/doctor-incidents/main.py", setup.rcsim, "--out", setup.scratch / "doctor"]
    yield [*script, *setup.server_options(), *setup.seeds(34)]


def logs(setup: Setup) -> Iterator[Command]:
    """The faults that `import logs` finds."""
    yield [*setup.xtask, "incidents", "logs", *setup.server_options(), *setup.seeds(100)]


def summaries(setup: Setup) -> Iterator[Command]:
    """The summaries of reports, against what clients have seen."""
    seeds = f"RCSIM_ANSWERS={setup.seed}..{setup.seed + setup.size(300) - 1}"
    yield ["env", seeds, setup.test, "--nocapture", "clients_confirm_the_closing_lines"]


def causes(setup: Setup) -> Iterator[Command]:
    """The causes in the reports of failing runs."""
    yield ["env", f"RCSIM={setup.rcsim}", "scripts/check-causes.py", "--runs", setup.size(100), *setup.scenarios]


MEASUREMENTS: dict[str, Callable[[Setup], Iterator[Command]]] = {
    "failovers": failovers,
    "mass-failures": mass_failures,
    "link-memory": link_memory,
    "bulk": bulk,
    "lockstep": lockstep,
    "commands": commands,
    "scenarios": scenarios,
    "profiles": profiles,
    "shell": shell,
    "false-alarms": false_alarms,
    "safeguards": safeguards,
    "planted-bugs": planted_bugs,
    "properties": properties,
    "programs": programs,
    "doctor": doctor,
    "logs": logs,
    "summaries": summaries,
    "causes": causes,
}


def measure(name: str, setup: Setup) -> bool:
    """Runs one measurement. Returns whether all its commands could do their work."""
    print(f"\n== {name}: {MEASUREMENTS[name].__doc__}", flush=True)
    has_worked = True
    for command in MEASUREMENTS[name](setup):
        words = [str(word) for word in command]
        print(f"\n$ {shlex.join(words)}", flush=True)
        began = time.monotonic()
        code = subprocess.run(words, cwd=ROOT, stdin=subprocess.DEVNULL, check=False).returncode
        print(f"[exit code {code}, {time.monotonic() - began:.0f} s]", flush=True)
        has_worked = has_worked and code >= 0 and code not in ERRORS
    return has_worked


def missing_inputs(setup: Setup) -> dict[str, str]:
    """The measurements that cannot run, each with the option that it needs."""
    missing = {}
    if setup.planted is None:
        missing["planted-bugs"] = "--planted; see tests/data/planted-bugs/README.md"
    if not setup.scenarios:
        missing["causes"] = "--scenario, with failing scenarios that rcsim was not tuned for"
    return missing


def program(text: str) -> str:
    """The absolute path of a program, because the commands run in the root of the repository."""
    path = shutil.which(text)
    if path is None:
        raise argparse.ArgumentTypeError(f"cannot find the program {text}")
    # A server's name decides what it does, so a link must not be resolved.
    return os.path.abspath(path)


def parse_arguments() -> argparse.Namespace:
    """Reads the command line."""
    names = "\n".join(f"  {name:15}{function.__doc__}" for name, function in MEASUREMENTS.items())
    parser = argparse.ArgumentParser(
        description=__doc__, epilog=f"measurements:\n{names}", formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("rcsim", type=program, help="an optimised rcsim")
    parser.add_argument("names", nargs="*", metavar="NAME", help="the measurements; by default all")
    parser.add_argument("--server", type=program, action="append", help="repeatable; by default redis-server")
    parser.add_argument("--seed", type=int, default=132_100_001, help="the first seed")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the size of each sample")
    parser.add_argument("--scenario", type=Path, action="append", default=[], help="for `causes`; repeatable")
    parser.add_argument("--planted", type=Path, help="for `planted-bugs`: an rcsim built with bugs.patch")
    parser.add_argument("--xtask", type=program, help="a built rcsim-xtask, instead of `cargo xtask`")
    parser.add_argument("--test", type=program, default=str(ROOT / "scripts/test.sh"), help="runs Rust tests")
    arguments = parser.parse_intermixed_args()
    if unknown := [name for name in arguments.names if name not in MEASUREMENTS]:
        parser.error(f"there is no measurement {unknown[0]}; choose from {', '.join(MEASUREMENTS)}")
    if not arguments.server and not shutil.which("redis-server"):
        parser.error("redis-server is not on the PATH: name a server with --server")
    return arguments


def main() -> None:
    """Runs the chosen measurements, and lists those that gave no result."""
    arguments = parse_arguments()
    with tempfile.TemporaryDirectory() as scratch:
        setup = Setup(
            rcsim=arguments.rcsim,
            xtask=[arguments.xtask] if arguments.xtask else ["cargo", "xtask"],
            test=arguments.test,
            servers=arguments.server or [program("redis-server")],
            scenarios=[path.resolve() for path in arguments.scenario],
            planted=arguments.planted and arguments.planted.resolve(),
            seed=arguments.seed,
            scale=arguments.scale,
            scratch=Path(scratch),
        )
        names = arguments.names or list(MEASUREMENTS)
        left_out = {name: need for name, need in missing_inputs(setup).items() if name in names}
        failed = [name for name in names if name not in left_out and not measure(name, setup)]
    for name, need in left_out.items():
        print(f"{name} was left out: it needs {need}", file=sys.stderr)
    for name in failed:
        print(f"error: {name} has not finished; see its output above", file=sys.stderr)
    # Leaving a measurement out is an error only if it was asked for by name.
    sys.exit(2 if failed or (left_out and arguments.names) else 0)


if __name__ == "__main__":
    main()
