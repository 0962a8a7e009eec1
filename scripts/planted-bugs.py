#!/usr/bin/env python3
"""Counts the seeds that `rcsim explore` needs to find each planted bug; see tests/data/planted-bugs/README.md.

A seed counts only if it passes without the bug. With --proofs, it runs each bug's proof instead of a search, and lists
the invariants that notice the bug there.
"""

from __future__ import annotations

import argparse
import json
import math
import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

# A sweep does not stop at its first failure, so the seeds are run in batches.
BATCH = 20
USAGE_ERROR = 2
PROOFS = Path(__file__).parent.parent / "tests/data/planted-bugs/proofs.jsonl"


@dataclass
class Result:
    """The result of one seed."""

    passed: bool
    fingerprint: str | None


@dataclass
class Outcome:
    """How far a search has come with one bug."""

    is_reached: bool = False
    has_changed: bool = False
    seed: int | None = None
    seconds: float = 0


@dataclass
class Search:
    """A sweep of one build, with a limit on the seeds and on the processor time for each bug."""

    rcsim: str
    options: list[str]
    seeds: range
    seconds: float
    # The results without a bug, which all bugs share.
    unchanged: dict[int, Result] = field(default_factory=dict)

    def sweep(self, bug: int, seeds: range, reached: Path) -> dict[int, Result]:
        """The result of each seed with this bug; bug 0 is none. The node creates `reached` when it comes to the bug."""
        with tempfile.TemporaryDirectory() as folder:
            out = Path(folder) / "sweep"
            options = ["--seed", str(seeds.start), "--seeds", str(len(seeds)), "--jobs", "1", "--out", str(out)]
            environment = {**os.environ, "RCSIM_BUG": str(bug), "RCSIM_REACHED": str(reached)}
            command = [self.rcsim, "explore", *self.options, *options]
            sweep = subprocess.run(command, env=environment, capture_output=True, check=False)
            if sweep.returncode == USAGE_ERROR:
                sys.stderr.buffer.write(sweep.stderr)
                sys.exit(USAGE_ERROR)
            lines = [json.loads(line) for line in (out / "results.jsonl").read_text().splitlines()]
        return {int(it["seed"]): Result(it["verdict"] == "passed", it.get("fingerprint")) for it in lines}

    def look_for(self, bug: int) -> Outcome:
        """Sweeps until a seed fails only with this bug, or a limit is reached."""
        outcome = Outcome()
        with tempfile.TemporaryDirectory() as folder:
            reached = Path(folder) / "reached"
            for start in range(0, len(self.seeds), BATCH):
                if outcome.seed is not None or outcome.seconds >= self.seconds:
                    break
                batch = self.seeds[start : start + BATCH]
                if batch.start not in self.unchanged:
                    self.unchanged.update(self.sweep(0, batch, reached))
                before = processor_seconds()
                results = self.sweep(bug, batch, reached)
                outcome.seconds += processor_seconds() - before
                outcome.has_changed |= any(it != self.unchanged[seed] for seed, it in results.items())
                finds = [seed for seed, it in results.items() if not it.passed and self.unchanged[seed].passed]
                outcome.seed = min(finds, default=None)
            outcome.is_reached = reached.exists() or outcome.has_changed
        return outcome


def processor_seconds() -> float:
    """The processor time of all child processes that have ended."""
    times = os.times()
    return times.children_user + times.children_system


def violated_invariants(rcsim: str, bug: int, proof: str, end: str | None) -> set[str]:
    """The invariants that a proof violates with this bug, apart from known weaknesses; bug 0 is none."""
    command = [rcsim, "run", "-", "--format", "json", *(["--set", f"end={end}"] if end else [])]
    environment = {**os.environ, "RCSIM_BUG": str(bug)}
    run = subprocess.run(command, input=proof, env=environment, capture_output=True, text=True, check=False)
    # A bug that makes rcsim itself panic leaves no report, and no invariant has noticed it.
    findings = json.loads(run.stdout)["findings"] if run.stdout else []
    return {it["id"] for it in findings if it["kind"] != "expectation" and not it["weakness"]}


def run_proofs(rcsim: str, bugs: list[int]) -> None:
    """Prints the invariants that notice each bug in its proof, as it is and when it runs until recovery is judged."""
    proofs = PROOFS.read_text().splitlines()
    for end, title in [(None, "as written"), ("judged", "until recovery is judged")]:
        noticed = 0
        for bug in bugs:
            with_bug = violated_invariants(rcsim, bug, proofs[bug - 1], end)
            invariants = with_bug - violated_invariants(rcsim, 0, proofs[bug - 1], end)
            noticed += bool(invariants)
            print(f"bug {bug}: {' '.join(sorted(invariants)) or 'not noticed'}", flush=True)
        print(f"{noticed} of {len(bugs)} noticed by an invariant, with the proofs run {title}")


def main() -> None:
    """Prints a line for each bug, and the total."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rcsim", help="an rcsim that was built with bugs.patch")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=600, help="the most seeds for each bug")
    parser.add_argument("--seconds", type=float, default=math.inf, help="the most processor time for each bug")
    parser.add_argument("--scenario", help="a scenario to sweep instead of the default search")
    parser.add_argument("--version", default="redis-7.0", help="the model to search")
    parser.add_argument("--proofs", action="store_true", help="run the proofs instead of a search")
    parser.add_argument("bugs", type=int, nargs="+", help="the numbers of the bugs")
    arguments = parser.parse_args()
    if arguments.proofs:
        run_proofs(arguments.rcsim, arguments.bugs)
        return
    seeds = range(arguments.seed, arguments.seed + arguments.seeds)
    options = [*([arguments.scenario] if arguments.scenario else []), "--set", f"version={arguments.version}"]
    search = Search(arguments.rcsim, options, seeds, arguments.seconds)
    outcomes = []
    for bug in arguments.bugs:
        outcome = search.look_for(bug)
        outcomes.append(outcome)
        if outcome.seed is not None:
            result = f"found after {outcome.seed - seeds.start + 1} seeds"
        elif outcome.has_changed:
            result = "not found, but it changed a run"
        else:
            result = "reached without an effect" if outcome.is_reached else "not found"
        print(f"bug {bug}: {result} ({outcome.seconds:.1f} s)", flush=True)
    reached = sum(it.is_reached for it in outcomes)
    changed = sum(it.has_changed for it in outcomes)
    found = sum(it.seed is not None for it in outcomes)
    # A build that does not create the file RCSIM_REACHED shows a bug only by a changed run.
    print(f"{found} of {len(outcomes)} found; at least {reached} were reached, and {changed} changed a run")


if __name__ == "__main__":
    main()
