#!/usr/bin/env python3
"""Runs the cluster tests of Valkey 9.1 with real servers and with simulated nodes, and compares them test by test.

Each file runs in a network namespace of its own, which needs root or user namespaces, and the programs tclsh, ip and
ps. Exit code: 0, or 1 if a test fails only with simulated nodes for no known reason, or 2 if the tests cannot be run.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from fnmatch import fnmatchcase
from pathlib import Path

from table import read_reasons, renew_table

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
LOGS = ROOT / "target/valkey-suite"
TESTS = "tests/unit/cluster"
FIRST_PORT = 21111
# More than any file runs at a time, so that a stopped node's port is not given away before its restart.
NODES = 60
# After this many seconds a file hangs.
LIMIT = 900
READS_LOG = "reads the server's log, which a simulated node does not have; its other assertions hold"


def start_simulation(rcsim: Path, home: Path, log: Path) -> None:
    """Starts bare nodes that are all down, with the settings of the suite that CONFIG SET cannot change."""
    settings = ["enable-protected-configs=yes", "enable-debug-command=yes", "cluster-databases=16"]
    cluster = ["version=valkey-9.1", "formed=false", f"masters={NODES}", "replicas=0", "config-file=writable"]
    cluster += [f"settings.{setting}" for setting in settings]
    ports = home / "ports.json"
    command = [str(rcsim), "serve", "--bus", "--port", str(FIRST_PORT), "--ports-file", str(ports), "-v"]
    with log.open("w") as output:
        overrides = [f"--set=cluster.{key}" for key in cluster]
        simulation = subprocess.Popen(command + overrides, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    while not ports.exists():
        if simulation.poll() is not None:
            sys.exit(f"rcsim does not start; see {log}")
        time.sleep(0.05)
    crash = [str(home / "src/valkey-cli"), "-e", "-p", str(FIRST_PORT + NODES), "RCSIM", "crash", "all"]
    subprocess.run(crash, check=True, stdout=subprocess.DEVNULL)


def run_inside(arguments: argparse.Namespace) -> int:
    """Runs one file. This is the first process of its namespaces, so all others end with it."""
    kind, name, home = arguments.inside[0], arguments.files[0], Path(arguments.inside[1])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    shutil.copytree(arguments.source / "tests", home / "tests")
    (home / "tests/tmp").mkdir(exist_ok=True)
    (home / "src").symlink_to(arguments.server.parent)
    if kind == "simulated":
        with (home / "tests/support/set_executable_path.tcl").open("a") as support:
            support.write("\n" + (HERE / "valkey.tcl").read_text())
        start_simulation(arguments.rcsim, home, LOGS / kind / f"{name}.rcsim.log")
    command = ["tclsh", "tests/test_helper.tcl", "--single", f"unit/cluster/{name}", "--durable", "--clients", "1"]
    command += ["--baseport", str(FIRST_PORT), "--portcount", str(NODES)]
    # A simulated node does not listen on IPv6, and the suite does not survive the refused connection.
    command += ["--tags", "-ipv6"] if kind == "simulated" else []
    ports = {"RCSIM_FIRST_PORT": str(FIRST_PORT), "RCSIM_ORDER_PORT": str(FIRST_PORT + NODES)}
    environment = os.environ | ports | {"TERM": "dumb"}
    return subprocess.run(["timeout", str(LIMIT), *command], cwd=home, env=environment, check=False).returncode


def run_file(arguments: argparse.Namespace, kind: str, name: str) -> None:
    """Runs one file in new namespaces, and keeps its output."""
    namespaces = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
    namespaces += [] if os.getuid() == 0 else ["--map-root-user"]
    paths = [f"--{option}={getattr(arguments, option)}" for option in ("source", "server", "rcsim")]
    (LOGS / kind).mkdir(parents=True, exist_ok=True)
    began = time.monotonic()
    with tempfile.TemporaryDirectory() as home, (LOGS / kind / f"{name}.log").open("w") as log:
        # The shell collects ended servers, which the suite would otherwise take for running ones.
        inside = ["sh", "-c", '"$@"; exit', "sh", sys.executable, __file__, name, *paths, "--inside", kind, home]
        subprocess.run(namespaces + inside, stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=False)
    print(f"{name}, {kind}: {len(passed_tests(kind, name))} pass ({time.monotonic() - began:.0f} s)", flush=True)


def run_file_twice_if_needed(arguments: argparse.Namespace, name: str) -> None:
    """The tests have races and real time limits, so a file that fails for no known reason gets a second try."""
    run_file(arguments, "simulated", name)
    if any(not reason for _, reason in failures(name, read_reasons(HERE / "valkey-reasons.txt"))):
        run_file(arguments, "simulated", name)


def read_log(kind: str, name: str) -> str:
    """The output of a file's latest run."""
    log = LOGS / kind / f"{name}.log"
    if not log.exists():
        sys.exit(f"there is no {log}: run this file without --only")
    return log.read_text(errors="replace")


def without_numbers(test: str) -> str:
    """Some names contain a port, an epoch, or a node that was picked at random."""
    return re.sub(r"(?<=#)\d+|(?<=epoch )\d+|\b\d{5,}\b", "N", test)


def passed_tests(kind: str, name: str) -> Counter[str]:
    """The names of the tests that passed. The suite reports the set-up of a cluster like a test; that is left out."""
    names = re.findall(r"^\[ok\]: (.*) \(\d+ ms\)$", read_log(kind, name), re.MULTILINE)
    return Counter(without_numbers(test) for test in names if test != "Setup start_cluster")


def failures(name: str, reasons: dict[str, str]) -> list[tuple[str, str]]:
    """The tests of a file that pass only with real servers, each with its reason, or with an empty one."""
    real, simulated = passed_tests("real", name), passed_tests("simulated", name)
    found = []
    for test in (real - simulated).elements():
        known = (reason for pattern, reason in reasons.items() if fnmatchcase(f"{name}: {test}", pattern))
        found.append((test, next(known, "")))
    readers = re.findall(r"^\[reads the log\]: (.*) in tests/", read_log("simulated", name), re.MULTILINE)
    names = {without_numbers(test) for test in readers}
    return found + [(test, READS_LOG) for test in (real & simulated).elements() if test in names]


def compare(names: list[str], table: Path | None) -> int:
    """Prints the tests that pass only with real servers, and the score; returns the exit code."""
    reasons = read_reasons(HERE / "valkey-reasons.txt")
    files_by_reason: dict[str, list[str]] = {}
    for name in names:
        for test, reason in failures(name, reasons):
            print(f"{name}: {test}: {reason or 'NEW, without a reason'}")
            files_by_reason.setdefault(reason, []).append(name)
    total = sum(passed_tests("real", name).total() for name in names)
    passed = total - sum(len(files) for files in files_by_reason.values())
    score = f"Of the {total} tests that pass with real servers, {passed} pass with simulated nodes"
    score += f" ({100 * passed / max(total, 1):.1f} %)."
    print(score)
    if table:
        rows = [score, "", "| Tests | Files | Reason |", "|---|---|---|"]
        for reason, files in sorted(files_by_reason.items(), key=lambda row: -len(row[1])):
            rows.append(f"| {len(files)} | {', '.join(f'`{file}`' for file in dict.fromkeys(files))} | {reason} |")
        renew_table(table, "valkey-suite", rows)
    return 1 if "" in files_by_reason else 0


def main() -> int:
    """Returns the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "files", nargs="*", help="test files, without .tcl (default: all, and renew the manual's table)"
    )
    parser.add_argument("--source", type=Path, required=True, help="the source of Valkey 9.1")
    parser.add_argument("--server", type=Path, required=True, help="valkey-server, with valkey-cli beside it")
    parser.add_argument("--rcsim", type=Path, default=ROOT / "target/release/rcsim")
    parser.add_argument("--only", choices=["real", "simulated", "compare"], help="take the rest from earlier runs")
    parser.add_argument("--jobs", type=int, default=4, help="files that run at a time; they mostly wait")
    parser.add_argument("--inside", nargs=2, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    for option in ("source", "server", "rcsim"):
        setattr(arguments, option, getattr(arguments, option).resolve())
    if arguments.inside:
        return run_inside(arguments)
    names = arguments.files or sorted(path.stem for path in (arguments.source / TESTS).glob("*.tcl"))
    tests = [arguments.source / TESTS / f"{name}.tcl" for name in names]
    for path in (arguments.source / TESTS, *tests, arguments.server.with_name("valkey-cli"), arguments.rcsim):
        if not path.exists():
            parser.error(f"there is no {path}")
    with ThreadPoolExecutor(arguments.jobs) as pool:
        if arguments.only in (None, "real"):
            list(pool.map(lambda name: run_file(arguments, "real", name), names))
        if arguments.only in (None, "simulated"):
            list(pool.map(lambda name: run_file_twice_if_needed(arguments, name), names))
    if arguments.only == "real":
        return 0
    return compare(names, None if arguments.files else ROOT / "scripts/README.md")


if __name__ == "__main__":
    sys.exit(main())
