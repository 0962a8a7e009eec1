#!/usr/bin/env python3
"""Counts the seeds that `rcsim explore` needs to find each planted bug; see tests/data/planted-bugs/README.md.

A seed counts only if it passes without the bug.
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


def failing_seeds(rcsim: str, bug: int, seeds: range) -> list[int]:
    """The seeds that do not pass with this bug; bug 0 is none."""
    with tempfile.TemporaryDirectory() as folder:
        out = Path(folder) / "sweep"
        options = ["--seed", str(seeds.start), "--seeds", str(len(seeds)), "--jobs", "1", "--out", str(out)]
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


def main() -> None:
    """Prints a line for each bug, and the total."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rcsim", help="an rcsim that was built with bugs.patch")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=600, help="the most seeds for each bug")
    parser.add_argument("bugs", type=int, nargs="+", help="the numbers of the bugs")
    arguments = parser.parse_args()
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
