#!/usr/bin/env python3
r"""Compares the profiles of simulated clients with the libraries that they imitate.

Each library runs inside the simulation, under a steady load and one of five faults. Its profile then gets the same
load, fault and seeds. compare-profiles/README.md says how to get the libraries.

    compare-profiles.py measure --rate 20 --node-timeout 5 --seeds 1 2 3 -- \
        'ioredis=node scripts/compare-profiles/load.cjs ioredis' > measured.csv
    compare-profiles.py table measured.csv
"""

import argparse
import csv
import json
import shlex
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# The cluster and the faults, which the test of the profiles reads too.
TRIAL = json.loads((Path(__file__).parent / "compare-profiles" / "trial.json").read_text())
COLUMNS = ["profile", "fault", "rate", "node_timeout_s", "seed", "not_served", "last_failure_s"]
# As for a simulated client, a request without a reply counts at the end only if it is this old.
PATIENCE_S = 1


@dataclass(frozen=True)
class Case:
    """The load and the fault of one row of the table."""

    profile: str
    fault: str
    rate: int
    node_timeout_s: int


@dataclass(frozen=True)
class Figures:
    """The requests that were not served, and the time from the fault to the last of them; 0 if there are none."""

    not_served: float
    last_failure_s: float


def run(rcsim: str, case: Case, seed: int, keys: dict[str, Any], words: list[str]) -> dict[str, Any]:
    """Runs the scenario of a case with further keys, and returns the JSON report."""
    scenario = {
        "name": case.fault,
        "cluster": {"version": "redis-7.0", "settings": {"cluster-node-timeout": f"{case.node_timeout_s}s"}},
        "timeline": [{"at": f"{TRIAL['fault-at-s']}s", **TRIAL["faults"][case.fault]}],
        "until": f"{TRIAL['seconds']}s",
        "end": "until",
        **keys,
    }
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "trial.json")
        path.write_text(json.dumps(scenario))
        command = [rcsim, "run", str(path), "--seed", str(seed), "--format", "json", *words]
        ended = subprocess.run(command, capture_output=True, text=True, check=False)
    if not ended.stdout:
        sys.exit(f"{shlex.join(command)} printed no report:\n{ended.stderr}")
    report: dict[str, Any] = json.loads(ended.stdout)
    return report


def figures(count: int, last_s: float) -> Figures:
    """Counts the time of the last failure from the fault."""
    return Figures(count, round(last_s - TRIAL["fault-at-s"], 1) if count else 0)


def of_library(rcsim: str, case: Case, seed: int, program: list[str]) -> Figures:
    """Runs a load program, and reads its log. A request that never ends fails at the end of the run."""
    seconds = TRIAL["seconds"]
    with tempfile.TemporaryDirectory() as folder:
        # A report has only the end of a program's output, so the log goes to a file.
        logged = ["sh", "-c", 'exec "$@" > requests.log', "sh", *program, str(case.rate), str(seconds)]
        run(rcsim, case, seed, {}, ["--keep-files", folder, "--", *logged])
        lines = [line.split() for line in Path(folder, "requests.log").read_text().splitlines()]
    last = {words[1]: (words[2], float(words[3])) for words in lines if words[0] == "request"}
    if len(last) != case.rate * seconds:
        sys.exit(f"{shlex.join(program)} began {len(last)} requests instead of {case.rate * seconds}")
    ends = [at_s for word, at_s in last.values() if word == "failed"]
    ends += [seconds for word, at_s in last.values() if word == "began" and at_s <= seconds - PATIENCE_S]
    return figures(len(ends), max(ends, default=0))


def of_profile(rcsim: str, case: Case, seed: int) -> Figures:
    """Runs a simulated client."""
    own = TRIAL["client-of"].get(case.profile, {})
    client = {**TRIAL["client"], **own, "profile": case.profile, "rate": f"{case.rate}/s"}
    totals = run(rcsim, case, seed, {"clients": [client]}, [])["clients"]
    last_ms = max((failure["last_ms"] for failure in totals["failures"]), default=0)
    return figures(totals["failed"] + totals["unknown"] + totals["unanswered"], last_ms / 1000)


def measure(options: argparse.Namespace) -> None:
    """Prints the figures of the libraries as CSV."""
    rows = csv.writer(sys.stdout, lineterminator="\n")
    rows.writerow(COLUMNS)
    for library in options.libraries:
        profile, _, program = library.partition("=")
        for fault in TRIAL["faults"]:
            case = Case(profile, fault, options.rate, options.node_timeout)
            for seed in options.seeds:
                found = of_library(options.rcsim, case, seed, shlex.split(program))
                rows.writerow([profile, fault, case.rate, case.node_timeout_s, seed, *vars(found).values()])
                sys.stdout.flush()


def median(runs: list[Figures]) -> Figures:
    """Takes the median of each figure by itself."""
    return Figures(statistics.median(it.not_served for it in runs), statistics.median(it.last_failure_s for it in runs))


def table(options: argparse.Namespace) -> None:
    """Runs the profiles for the rows of a CSV file, and prints both medians as Markdown."""
    measured: dict[Case, dict[int, Figures]] = {}
    for row in csv.DictReader(options.file.read_text().splitlines()):
        case = Case(row["profile"], row["fault"], int(row["rate"]), int(row["node_timeout_s"]))
        found = Figures(int(row["not_served"]), float(row["last_failure_s"]))
        measured.setdefault(case, {})[int(row["seed"])] = found
    print("| Profile | Fault | Not served: library | profile | Last failure: library | profile | Misses |")
    print("|---|---|--:|--:|--:|--:|---|")
    for case, seeds in measured.items():
        real = median(list(seeds.values()))
        model = median([of_profile(options.rcsim, case, seed) for seed in seeds])
        misses = []
        if abs(model.not_served - real.not_served) > max(5, 0.25 * real.not_served):
            misses.append("count")
        if abs(model.last_failure_s - real.last_failure_s) > max(2, 0.2 * real.last_failure_s):
            misses.append("time")
        counts = f"{real.not_served:g} | {model.not_served:g}"
        times = f"{real.last_failure_s:.1f} s | {model.last_failure_s:.1f} s"
        print(f"| `{case.profile}` | {case.fault} | {counts} | {times} | {', '.join(misses)} |")


def main() -> None:
    """Reads the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rcsim", default="rcsim", help="the binary to run")
    commands = parser.add_subparsers(required=True)
    measuring = commands.add_parser("measure", help=measure.__doc__)
    measuring.add_argument("libraries", nargs="+", metavar="PROFILE=PROGRAM")
    measuring.add_argument("--rate", type=int, required=True, help="requests a second")
    measuring.add_argument("--node-timeout", type=int, required=True, help="in seconds")
    measuring.add_argument("--seeds", type=int, nargs="+", required=True)
    measuring.set_defaults(command=measure)
    tabling = commands.add_parser("table", help=table.__doc__)
    tabling.add_argument("file", type=Path)
    tabling.set_defaults(command=table)
    options = parser.parse_args()
    options.command(options)


if __name__ == "__main__":
    main()
