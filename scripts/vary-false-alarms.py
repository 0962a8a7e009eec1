#!/usr/bin/env python3
"""Searches for new false alarms near the old ones; see docs/explore.md.

Each variation is a scenario of tests/data/false-alarms with other times, another version or up to three more faults.
The same --seed gives the same variations of the same files. The exit code is 1 if a variation fails.
"""

from __future__ import annotations

import argparse
import json
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

Json = dict[str, Any]

FILES = Path(__file__).resolve().parent.parent / "tests/data/false-alarms"
VERSIONS = ["redis-7.0", "redis-7.0", "redis-8", "valkey-9.1"]
SEEDS = 3
# A further fault may rightly break what these keys demand.
DEMANDS = {"expect", "reply", "prints", "check", "exit"}
# A variation can leave a fault without effect. That is no alarm.
NO_ALARM = {"passed", "vacuous"}
UNITS_MS = {"us": 0.001, "ms": 1, "s": 1000}


def milliseconds(duration: object) -> int | None:
    """The value of a duration such as "1500ms"; None for anything else."""
    match = re.fullmatch(r"([\d.]+)(us|ms|s)", str(duration))
    return round(float(match[1]) * UNITS_MS[match[2]]) if match else None


def can_vary(scenario: Json) -> bool:
    """Whether a scenario demands nothing besides the invariants."""
    return not any(DEMANDS & part.keys() for part in [scenario, *scenario["timeline"]])


def vary_setup(scenario: Json, dice: random.Random) -> None:
    """Changes the version, the devices or the node timeout, or nothing."""
    cluster = scenario.setdefault("cluster", {})
    needs_version = re.search('MIGRATESLOTS|"MIGRATION"', json.dumps(scenario["timeline"]))
    if dice.randrange(3) == 0 and not needs_version:
        cluster["version"] = dice.choice(VERSIONS)
    if dice.randrange(3) == 0:
        scenario.setdefault("network", {})["latency"] = {"uniform": ["200us", f"{dice.choice([1, 5, 30, 90, 150])}ms"]}
    if dice.randrange(5) == 0:
        scenario.setdefault("disk", {})["fsync"] = {"uniform": ["1ms", f"{dice.choice([2, 20, 60])}ms"]}
    if dice.randrange(4) == 0:
        cluster.setdefault("settings", {})["cluster-node-timeout"] = dice.choice(["1s", "2s", "3s"])


def vary_times(scenario: Json, dice: random.Random) -> None:
    """Moves a quarter of the times in the timeline."""
    for entry in scenario["timeline"]:
        for key in ("at", "after", "for"):
            old_ms = milliseconds(entry.get(key))
            if old_ms and dice.randrange(4) == 0:
                new_ms = dice.choice([old_ms * dice.uniform(0.7, 1.2), old_ms + dice.uniform(-150, 150)])
                entry[key] = f"{max(1, round(new_ms))}ms"


def draw_fault(scenario: Json, dice: random.Random) -> Json:
    """A fault or a command, most likely for a node that the timeline names."""
    masters = scenario["cluster"].get("masters", 3)
    count = masters * (1 + scenario["cluster"].get("replicas", 1))
    named = re.findall(r"\b[ne]\d+\b", json.dumps(scenario["timeline"]))[:6]
    nodes = [*named, "master-of:0", "one-of:replicas-of:master-of:0", *(f"n{dice.randint(1, count)}" for _ in range(3))]
    node, other = dice.choice(nodes), dice.choice(nodes)
    length = f"{dice.choice([dice.randint(50, 1000), dice.randint(1000, 9000)])}ms"
    jump_ms = dice.choice([dice.randint(-5000, -1), dice.randint(1, 5000), 60_000])
    lasting: list[Json] = [
        *({kind: node} for kind in ("crash", "crash", "power-off", "stop", "pause")),
        {"partition": [[node], ["*"]]},
        {"partition": [[node, other], ["*"]]},
        {"cut": {"from": node, "to": "*"}},
        {"cut": {"from": "*", "to": node}},
    ]
    replicate = f"REPLICATE id-of:n{dice.randint(1, masters)}"
    commands = ["FAILOVER", "FAILOVER FORCE", "FAILOVER TAKEOVER", "BUMPEPOCH", replicate]
    faults: list[Json] = [
        *({**fault, "for": length} for fault in lasting),
        *({"command": {"node": node, "argv": ["CLUSTER", *command.split()]}} for command in commands),
        {"crash": node},
        {"clock": {"node": node, "jump": f"{jump_ms:+}ms"}},
    ]
    return dice.choice(faults)


def add_faults(scenario: Json, dice: random.Random) -> None:
    """Adds faults among the timeline's entries, right after one, or after the last."""
    times_ms = [at_ms for entry in scenario["timeline"] if (at_ms := milliseconds(entry.get("at")))] or [1000]
    first_ms, last_ms = min(times_ms), max(times_ms)
    for _ in range(dice.choice([1, 1, 2, 2, 3])):
        near_ms = dice.choice(times_ms)
        ranges = [(first_ms // 2, last_ms + 4000), (near_ms, near_ms + 600), (last_ms, last_ms + 4000)]
        at_ms = dice.randint(*dice.choice(ranges))
        scenario["timeline"].append({"at": f"{at_ms}ms", **draw_fault(scenario, dice)})
        if until_ms := milliseconds(scenario.get("until")):
            scenario["until"] = f"{max(until_ms, at_ms + 10_000)}ms"


def run(rcsim: str, scenario: Json) -> list[Json]:
    """The result of each seed; none if rcsim refuses the variation."""
    with tempfile.TemporaryDirectory() as folder:
        file, out = Path(folder) / "variation.json", Path(folder) / "sweep"
        file.write_text(json.dumps(scenario))
        options = ["--seed", "1", "--seeds", str(SEEDS), "--jobs", "1", "--out", str(out)]
        subprocess.run([rcsim, "explore", str(file), *options], capture_output=True, check=False)
        results = out / "results.jsonl"
        return [json.loads(line) for line in results.read_text().splitlines()] if results.exists() else []


def main() -> None:
    """Prints the command that repeats each failure, and the totals."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rcsim", help="the rcsim command")
    parser.add_argument("--seed", type=int, default=1, help="the number of the first variation")
    parser.add_argument("--count", type=int, default=5000, help="the number of variations")
    parser.add_argument("--out", type=Path, default=Path("target/variations"), help="the folder for those that fail")
    arguments = parser.parse_args()
    texts = [text for file in sorted(FILES.glob("*.json")) if can_vary(json.loads(text := file.read_text()))]
    valid = failed = 0
    for number in range(arguments.seed, arguments.seed + arguments.count):
        dice = random.Random(number)
        scenario = json.loads(dice.choice(texts))
        for change in (vary_setup, vary_times, add_faults):
            change(scenario, dice)
        results = run(arguments.rcsim, scenario)
        valid += bool(results)
        if failure := next((result for result in results if result["verdict"] not in NO_ALARM), None):
            failed += 1
            arguments.out.mkdir(parents=True, exist_ok=True)
            file = arguments.out / f"{number}.json"
            file.write_text(json.dumps(scenario, indent=2))
            print(f"{failure['verdict']}: rcsim run {file} --seed {failure['seed']}", flush=True)
    print(f"{failed} of {valid} valid variations failed, with {SEEDS} seeds each")
    if valid == 0:
        parser.error(f"{arguments.rcsim} ran no variation: check that it is the rcsim command")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
