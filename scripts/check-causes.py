#!/usr/bin/env python3
"""Checks the causes in the default reports of failing runs, with nothing but rcsim's command line.

It shares no code with the search in rcsim. It recognises harms in its own way, edits the plan as a user would, and
uses other seeds. Each failing run gets one of these results:

  right         every cause in its report has passed the checks below
  insufficient  the named entries never bring the harm about, although the whole plan often does
  superfluous   without one of the named entries, the harm is at least half as frequent
  incomplete    the whole plan never has the harm without an entry that is not named, and that decides no role
  undecided     the named entries do not bring the harm about, but the whole plan rarely does either
  missing       the report names no cause for its first harm

The scenarios must use the default node names, and their replicas must stay in their first shards.
"""

import argparse
import binascii
import collections
import json
import os
import re
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = dict[str, Any]
Harm = Callable[[Json], bool]

RCSIM = os.environ.get("RCSIM", "rcsim")
OTHER_SEEDS = list(range(1001, 1025))
NEAR_MS = 4000
WRONG = ("insufficient", "superfluous", "incomplete")
STOPS = ("crash", "power-off", "stop")
OTHER_HARMS = {
    "the failure of": "failed-operation",
    "half-moved": "open-slot",
    "failing requests": "failing-client",
    "the exit of": "stopped-node",
    "lost membership": "lone-node",
    "replication link": "unlinked-replica",
}
SCHEDULE = ("at", "every", "from", "to", "times", "when", "after")
RANDOM = re.compile(r'"(?:[a-z-]+:)*(?:one|minority|majority|one-of:[^"]*)"')


def rcsim(*arguments: object, scenario: Json | None = None) -> str:
    """Runs rcsim, with the scenario on standard input if one is given."""
    text = None if scenario is None else json.dumps(scenario)
    command = [RCSIM, *map(str, arguments)]
    environment = {**os.environ, "COLUMNS": "1000"}
    done = subprocess.run(command, input=text, capture_output=True, text=True, env=environment, check=False)
    if done.returncode in (2, 70):
        raise RuntimeError(done.stderr)
    return done.stdout


def run(plan: Json, seed: int, has_events: bool) -> Json:
    """The JSON report of a run. With `has_events`, its key `log` has the events."""
    output = rcsim("run", "-", "--seed", seed, "-q", "--format", "ndjson" if has_events else "json", scenario=plan)
    *events, report = output.splitlines()
    return {**json.loads(report), "log": [json.loads(line) for line in events if '"link-' not in line]}


def harms_in(result: Json) -> set[str]:
    """The names of the harms that keep a run from passing."""
    return {it["name"] for it in result["harms"] if not it["accepted"]}


def nodes_in(text: str) -> list[str]:
    """The names of the nodes in a text."""
    return re.findall(r"\bn\d+\b", text)


def with_recorded_targets(entry: Json, line: str) -> Json:
    """The entry with the nodes of its line in the story in place of random targets."""

    def fixed(target: Any, told: str) -> Any:
        return nodes_in(told) if RANDOM.search(json.dumps(target)) else target

    sides = re.split(r"<?->", line)
    key = next(key for key, value in entry.items() if key != "id" and RANDOM.search(json.dumps(value)))
    value = entry[key]
    if key == "partition":
        value = [fixed(side, told) for side, told in zip(value, re.findall(r"\[([^]]*)\]", line), strict=False)]
    elif key == "cut":
        value = {**value, "from": fixed(value["from"], sides[0]), "to": fixed(value["to"], sides[-1])}
    elif isinstance(value, dict) and "between" in value:
        value = {**value, "between": [fixed(value["between"][0], sides[0]), fixed(value["between"][1], sides[-1])]}
    elif isinstance(value, dict):
        value = {**value, "node": fixed(value["node"], line)}
    else:
        value = nodes_in(line)
    return {**entry, key: value}


@dataclass
class Step:
    """One execution of a timeline entry, as an entry of its own."""

    entry: Json
    original_id: str
    start_ms: float | None
    # The id of the step with which it is left out; `None` if every experiment has it.
    unit: str | None = None


class Case:
    """A failing run, and the experiments on it."""

    def __init__(self, path: Path, seed: int) -> None:
        """Runs the scenario, and splits its plan into steps."""
        self.seed = seed
        self.plan: Json = json.loads(rcsim("plan", path, "--seed", seed))
        self.plan.pop("nemesis", None)
        self.cluster: Json = self.plan.get("cluster", {})
        self.masters: int = self.cluster.get("masters", 3)
        self.original = run(self.plan, seed, has_events=True)
        self.steps = list(self.frozen_steps())
        self.assign_units()
        self.safeguards = frozenset(self.cluster.get("without", []))
        self.units = frozenset(step.unit for step in self.steps if step.unit) | self.safeguards
        self.results: dict[tuple[str, int, bool], Json] = {}

    def frozen_steps(self) -> Iterator[Step]:
        """The plan with one entry for each repetition, and with the targets that were picked at random."""
        story = rcsim("run", "-", "--seed", self.seed, "-vv", scenario=self.plan) if self.has_random_targets() else ""
        for entry in self.plan.get("timeline", []):
            name = entry["id"]
            starts = [
                it["at_ms"] for it in self.original["log"] if it["event"] == "fault-started" and it["fault"] == name
            ]
            lines = re.findall(rf"(?m)^ *T\+\S+ !(?!.* ends\b)(.*?)\[?fault {re.escape(name)}(?![\w-])", story)
            if "check" in entry:
                yield Step(entry, name, None)
            for index, start_ms in enumerate(starts):
                single = with_recorded_targets(entry, lines[index]) if self.is_random(entry) else entry
                if "every" in entry:
                    stem = name.removesuffix("-restart")
                    text = json.dumps(single).replace(f'"targets-of:{stem}"', f'"targets-of:{stem}-no{index}"')
                    single = {**self.at_time(json.loads(text), start_ms), "id": f"{stem}-no{index}{name[len(stem) :]}"}
                yield Step({**single, "must-fire": False}, name, start_ms)

    @staticmethod
    def is_random(entry: Json) -> bool:
        """Whether the entry picks a target at random."""
        return any(RANDOM.search(json.dumps(value)) for key, value in entry.items() if key not in ("id", "when"))

    def has_random_targets(self) -> bool:
        """Whether any entry does."""
        return any(map(self.is_random, self.plan.get("timeline", [])))

    @staticmethod
    def unscheduled(entry: Json) -> Json:
        """The entry without the keys that say when it acts."""
        return {key: value for key, value in entry.items() if key not in SCHEDULE}

    def at_time(self, entry: Json, at_ms: float) -> Json:
        """The entry with a fixed time in place of its schedule."""
        return {**self.unscheduled(entry), "at": f"{round(at_ms * 1000)}us"}

    def assign_units(self) -> None:
        """A restart belongs to the fault that ended its processes. Checks and repairs are in every experiment."""
        stops = {step.entry["id"]: step for step in self.steps if any(key in step.entry for key in STOPS)}
        for step in self.steps:
            entry = step.entry
            if "restart" in entry:
                stem = entry["id"].removesuffix("-restart")
                own = [name for name in (stem, *(f"{stem}-{kind}" for kind in STOPS)) if name in stops]
                earlier = [
                    name
                    for name, stop in stops.items()
                    if (stop.start_ms or 0) <= (step.start_ms or 0)
                    and any(stop.entry.get(kind) == entry["restart"] for kind in STOPS)
                ]
                changes_node = any(key in entry for key in ("disk", "address", "version", "settings"))
                step.unit = (own or earlier[-1:] or [entry["id"] if changes_node else None])[0]
            elif not any(key in entry for key in ("check", "reply", "heal", "resume")):
                step.unit = entry["id"]

    def named(self, executions: list[Json]) -> frozenset[str]:
        """The units of the executions that a report names."""
        return frozenset(
            step.unit
            for step in self.steps
            for it in executions
            if step.unit and step.original_id == it["id"] and abs((step.start_ms or 0) - it["at_ms"]) < 1
        )

    def shard(self, node: str) -> int:
        """The shard in which a node begins."""
        return (int(node[1:]) - 1) % self.masters

    def new_masters(self, result: Json, at_ms: float) -> list[str]:
        """The nodes that began as replicas, and are masters at this time."""
        promotions = [it for it in result["log"] if it["event"] == "promoted" and it["at_ms"] < at_ms]
        last = {self.shard(it["node"]): it["node"] for it in promotions}
        return sorted(node for node in last.values() if int(node[1:]) > self.masters)

    def first_start_ms(self, units: frozenset[str]) -> float:
        """When the first of these units began."""
        return min((step.start_ms or 0 for step in self.steps if step.unit in units), default=0)

    def only(self, units: frozenset[str], masters: list[str]) -> Json:
        """The plan with only these units, after manual failovers that promote these nodes."""
        timeline = [{"at": f"{500 + 400 * index}ms", "failover": node} for index, node in enumerate(masters)]
        present: set[str] = set()
        for step in self.steps:
            entry = step.entry
            awaited = {it.removeprefix("end-of:") for it in entry.get("when", {}).get("since", [])}
            if step.unit is not None and step.unit not in units:
                # It stays without ever acting, because expectations and targets may refer to it.
                entry = {**self.unscheduled(entry), "when": {"event": "promoted", "nth": 1_000_000}}
            elif not awaited <= present and step.start_ms is not None:
                entry = self.at_time(entry, step.start_ms)
            if awaited <= present or step.start_ms is not None:
                present.update([entry["id"]] if step.unit in (None, *units) else [])
            timeline.append(entry)
        plan = {
            **self.plan,
            "timeline": timeline,
            "cluster": {**self.cluster, "without": sorted(self.safeguards & units)},
        }
        plan["expect"] = [self.with_frozen_anchor(it) for it in plan.get("expect", [])]
        return plan

    def with_frozen_anchor(self, expectation: Json) -> Json:
        """A deadline after each repetition of an entry counts from each entry of its kind instead."""
        name = str(expectation.get("of", "")).removeprefix("end-of:")
        if not any(it["id"] == name and "every" in it for it in self.plan.get("timeline", [])):
            return expectation
        kind = next(it["kind"] for it in self.original["faults"] if it["id"] == name)
        return {**expectation, "of": expectation["of"].replace(name, kind)}

    def result(self, plan: Json, seed: int, has_events: bool) -> Json:
        """The report of an experiment, which is made only once."""
        key = (json.dumps(plan), seed, has_events)
        if key not in self.results:
            self.results[key] = run(plan, seed, has_events)
        return self.results[key]

    def losses(self, result: Json) -> list[Json]:
        """The lost writes in groups, by the shard of their keys and the moment at which they went missing."""
        groups: list[Json] = []
        for loss in sorted(result["losses"], key=lambda it: it["noticed_ms"]):
            tag = re.search(r"\{([^}]+)\}", loss["key"])
            shard = binascii.crc_hqx((tag[1] if tag else loss["key"]).encode(), 0) % 16384 * self.masters // 16384
            group = next((it for it in groups if it["shard"] == shard and loss["noticed_ms"] - it["at"] < 1500), None)
            if group is None:
                groups.append(group := {"shard": shard, "times": [], "owner": loss["owner"]})
            group["at"] = loss["noticed_ms"]
            group["times"].append(loss["acknowledged_ms"])
        return groups

    def lost_writes(self, claim: Json) -> Harm:
        """A loss of the same shard, with writes of the same age, and at least a quarter as large."""
        owner = nodes_in(claim["harm"])[0]
        own = min(
            self.losses(self.original),
            key=lambda it: (it["owner"] != owner, abs(it["at"] - claim["at_ms"]) // 1500, -len(it["times"])),
        )

        def is_same(other: Json) -> bool:
            overlaps = min(other["times"]) - 1500 < max(own["times"]) and min(own["times"]) - 1500 < max(other["times"])
            is_near = abs(other["at"] - own["at"]) < NEAR_MS or abs(max(other["times"]) - max(own["times"])) < 2000
            is_large = 4 * len(other["times"]) >= len(own["times"])
            return bool(other["shard"] == own["shard"] and overlaps and is_near and is_large)

        return lambda result: any(map(is_same, self.losses(result)))

    def outage(self, claim: Json) -> Harm:
        """A missed limit while the same slots are down, in an outage that overlaps the original one."""
        match = re.search(r"slots ([\d-]+)", claim["harm"])
        slots = match[1] if match else ""
        missed = {it["id"] for it in self.original["findings"] if it["kind"] == "expectation" and not it["nodes"]}

        def periods(result: Json) -> list[tuple[float, float]]:
            shards = [shard for outage in result["answer"]["write_outages"] for shard in outage["shards"]]
            own = [
                it
                for it in shards
                if {it["cause"], *(later["cause"] for later in it["later_causes"])} != {"cluster-down"}
            ]
            return [(it["from_ms"], it["until_ms"] or 1e12) for it in own or shards if it["slots"].startswith(slots)]

        around = [it for it in periods(self.original) if it[0] <= claim["at_ms"]][-1:] or [(0.0, 1e12)]
        begin, end = around[0]

        def is_same(result: Json) -> bool:
            findings = [it for it in result["findings"] if it["id"] in missed]
            alike = [(start, stop) for start, stop in periods(result) if start < end and begin < stop]
            if not missed:
                return bool(alike) and "outage" in harms_in(result)
            # A limit on the length of outages is judged at the end of the run, and a deadline at its own time.
            return any(
                start <= it["at_ms"] <= stop or not it["id"].endswith("-late")
                for it in findings
                for start, stop in alike
            )

        return is_same

    def harm(self, claim: Json) -> Harm:
        """A test for the harm that a cause is said to be of."""
        at_ms = claim["at_ms"]
        if claim["kind"] == "lost-writes":
            return self.lost_writes(claim)
        if claim["kind"] == "outage":
            return self.outage(claim)
        if claim["kind"] == "lost-keys":
            return lambda result: bool(result["answer"]["data_losses"])
        if claim["kind"] == "other":
            name = next(name for words, name in OTHER_HARMS.items() if words in claim["harm"])
            return lambda result: name in harms_in(result)
        if claim["kind"] == "event":
            event = (claim["harm"].split("`")[1], *nodes_in(claim["harm"]))
            return lambda result: any(
                (it["event"], it["node"]) == event and abs(it["at_ms"] - at_ms) < NEAR_MS for it in result["log"]
            )
        name = claim["harm"].split()[-1]
        finding = min(
            (it for it in self.original["findings"] if it["id"] == name), key=lambda it: abs(it["at_ms"] - at_ms)
        )
        shards = set(map(self.shard, finding["nodes"]))
        return lambda result: any(
            it["id"] == name
            and (not shards or shards & set(map(self.shard, it["nodes"])))
            and (finding["kind"] != "safety" or abs(it["at_ms"] - at_ms) < NEAR_MS or at_ms >= self.original["sim_ms"])
            for it in result["findings"]
        )

    def judge(self, claim: Json) -> str:
        """The result for one cause, followed by the entries that are at fault."""
        harm = self.harm(claim)

        def hits(units: frozenset[str], masters: list[str], enough: int, seeds: int = 12) -> int:
            plan = self.only(units, masters)
            count = 0
            for seed in [self.seed, *OTHER_SEEDS[:seeds]]:
                count += count < enough and harm(self.result(plan, seed, claim["kind"] == "event"))
            return count

        needed = self.named(claim["entries"]) | frozenset(claim["safeguards"])
        named = needed | self.named(claim["in_spite_of"]) | self.named(claim["given"])
        start_ms = self.first_start_ms(named)
        masters = self.new_masters(self.original, start_ms)
        if not hits(named, masters, 1, len(OTHER_SEEDS)):
            return "insufficient" if hits(self.units, [], 4, len(OTHER_SEEDS)) >= 4 else "undecided"

        for unit in sorted(needed):
            without = hits(named - {unit}, masters, 7)
            if without >= 3 and hits(named, masters, 2 * without + 1) <= 2 * without:
                return f"superfluous {unit}"

        for unit in sorted(self.units - named):
            if not hits(self.units - {unit}, [], 1) and hits(self.units, [], 6) >= 6:
                rest = self.result(self.only(self.units - {unit}, []), self.seed, has_events=True)
                if self.new_masters(rest, start_ms) == masters:
                    return f"incomplete {unit}"
        return "right"


def check(path: Path, seed: int) -> tuple[str, list[Json]]:
    """The result for one failing run, and the harms in its report."""
    claims: list[Json] = json.loads(rcsim("run", path, "--seed", seed, "--format", "json"))["answer"]["causes"]
    if not claims or claims[0]["result"] not in ("cause", "no-fault"):
        return "missing", claims
    case = Case(path, seed)
    results = [case.judge(claim) for claim in claims if claim["result"] in ("cause", "no-fault")]
    return next((it for it in results if it.startswith(WRONG)), results[0]), claims


def failing_seeds(path: Path, most: int) -> Iterator[int]:
    """The seeds up to `most` with which the scenario fails."""
    for seed in range(1, most + 1):
        if json.loads(rcsim("run", path, "--seed", seed, "-q", "--format", "json"))["exit"] in (1, 3, 5):
            yield seed


def main() -> None:
    """Takes the failing runs from the scenarios in turn, and prints a line for each and then the totals."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="+", type=Path)
    parser.add_argument("--runs", type=int, default=100, help="the number of failing runs")
    parser.add_argument("--seeds", type=int, default=60, help="the most seeds of each scenario")
    arguments = parser.parse_args()
    totals: collections.Counter[str] = collections.Counter()
    queue = collections.deque((path, failing_seeds(path, arguments.seeds)) for path in arguments.scenarios)
    while queue and totals.total() < arguments.runs:
        path, seeds = queue.popleft()
        if (seed := next(seeds, None)) is not None:
            queue.append((path, seeds))
            result, claims = check(path, seed)
            totals[result.split()[0]] += 1
            causes = [
                f"{it['result']} {[*it['safeguards'], *(entry['id'] for entry in it['entries'])]}" for it in claims[:2]
            ]
            print(f"{path.name} {seed}: {result} | {'; '.join(causes)}", flush=True)
    print(dict(totals))


if __name__ == "__main__":
    main()
