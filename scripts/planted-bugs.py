#!/usr/bin/env python3
"""Counts the seeds that `rcsim explore` needs to find each planted bug; see tests/data/planted-bugs/README.md.

A seed counts only if it passes without the bug. With --proofs, it runs each bug's proof instead of a search, and lists
the invariants that notice the bug there.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

# A sweep does not stop at its first failure, so the seeds are run in batches.
BATCH = 100
USAGE_ERROR = 2
PROOFS = Path(__file__).parent.parent / "tests/data/planted-bugs/proofs.jsonl"


def failing_seeds(rcsim: str, bug: int, seeds: range) -> list[int]:
    """The seeds that do not pass with this bug; bug 0 is none."""
    with tempfile.TemporaryDirectory() as folder:
        out = Path(folder) / "sweep"
        options = ["--seed", str(seeds.start), "--seeds", str(len(seeds)), "--jobs", "1", "--out", str(out)]
        options += ["--set", "version=redis-7.0"]
        environment = {**os.environ, "RCSIM_BUG": str(bug)}
        sweep = subprocess.run([rcsim, "explore", *options], env=environment, capture_output=True, check=False)
        if sweep.returncode == USAGE_ERROR:
            sys.stderr.buffer.write(sweep.stderr)
            sys.exit(USAGE_ERROR)
        results = [json.loads(line) for line in (out / "results.jsonl").read_text().splitlines()]
    return sorted(int(result["seed"]) for result in results if result["verdict"] != "passed")


def first_find(rcsim: str, bug: int, seeds: range) -> int | None:
    """The first seed that fails only with this bug."""
    for start in range(0, len(seeds), BATCH):
        for seed in failing_seeds(rcsim, bug, seeds[start : start + BATCH]):
            if not failing_seeds(rcsim, 0, range(seed, seed + 1)):
                return seed
    return None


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
    parser.add_argument("--proofs", action="store_true", help="run the proofs instead of a search")
    parser.add_argument("bugs", type=int, nargs="+", help="the numbers of the bugs")
    arguments = parser.parse_args()
    if arguments.proofs:
        run_proofs(arguments.rcsim, arguments.bugs)
        return
    seeds = range(arguments.seed, arguments.seed + arguments.seeds)
    found = 0
    for bug in arguments.bugs:
        seed = first_find(arguments.rcsim, bug, seeds)
        found += seed is not None
        result = "not found" if seed is None else f"found after {seed - seeds.start + 1} seeds"
        print(f"bug {bug}: {result}", flush=True)
    print(f"{found} of {len(arguments.bugs)} found")


if __name__ == "__main__":
    main()
