#!/usr/bin/env python3
"""Breaks clusters of real servers, and holds the answers of `rcsim doctor` against their keys and files.

Each seed is one incident. Its folder keeps doctor's input, the measured loss, and the effect of doctor's first repair.
Without --server, the saved incidents are judged again, which needs no servers.
"""

from __future__ import annotations

import argparse
import json
import os
import queue
import random
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from kinds import KINDS, Incident
from real_cluster import NODE_TIMEOUT_MS, PORTS, Cluster, StagingError, slot_of

Json = dict[str, Any]
ANSWERS = ["yes", "possibly", "cannot-tell", "no-sign"]


def ask_doctor(rcsim: str, folder: Path) -> Json:
    """Doctor's answer for a saved input."""
    output = subprocess.check_output([rcsim, "doctor", str(folder / "cluster.txt"), "--format", "json"])
    answer: Json = json.loads(output)["clusters"][0]
    return answer


def first_repair(answer: Json) -> list[Json]:
    """The items of the first repair."""
    return next((section["items"] for section in answer["sections"] if section["topic"] == "repair"), [])


def ids_in(text: str, answer: Json) -> list[str]:
    """The IDs of the nodes that a text names."""
    names = re.findall(r"\bn-[0-9a-f-]+", text)
    return [node["id"] for node in answer["nodes"] if node["name"] in names]


def actions(answer: Json) -> list[Json]:
    """The steps of the first repair that change something: nodes to start, commands, and the output that they need."""
    steps = []
    for item in first_repair(answer):
        started = re.search(r"Start (.*?) again,", item["text"])
        guard = re.search(r'last command prints (?:"(master)"|just (0))', item["text"])
        if re.match(r"\d+\. ", item["text"]) and (started or item["commands"]):
            start = ids_in(started[1], answer) if started else []
            steps.append({"start": start, "commands": item["commands"], "needs": guard and (guard[1] or guard[2])})
    return steps


def shell(cluster: Cluster, *arguments: str) -> str:
    """Runs sh with the redis-cli that belongs to the server."""
    path = f"{cluster.server.parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "PATH": path}
    return subprocess.run(["sh", *arguments], cwd=cluster.folder, env=environment, capture_output=True).stdout.decode()


def follow(cluster: Cluster, steps: list[Json]) -> None:
    """Carries out a repair, without looking at its conditions or warnings."""
    for step in steps:
        for node in cluster.nodes:
            if node.id in step["start"] and not node.process:
                node.start()
        outputs = [shell(cluster, "-c", command) for command in step["commands"]]
        if step["needs"] and outputs[-1].strip() != step["needs"]:
            break
    time.sleep(3)


def measure(cluster: Cluster, steps: list[Json]) -> Json:
    """The loss before the repair, and the only copies that the repair destroys."""
    served, covered = cluster.served()
    missing = cluster.written - served
    copies = cluster.copies(missing)
    kept = set().union(*copies.values())
    # The keys of a master that is merely down are not lost while some node has them.
    lost = {key for key in missing if slot_of(key) in covered or key not in kept}
    destroyed: set[str] = set()
    if steps:
        follow(cluster, steps)
        served_after, _ = cluster.served()
        gone = (kept | (served & cluster.written)) - served_after
        destroyed = gone.difference(*cluster.copies(gone).values())
    return {
        "lost": len(lost),
        "holders": [node.id for node, keys in copies.items() if keys & lost],
        "steps": steps,
        "destroyed": len(destroyed),
        "destroyed_on": [node.id for node, keys in copies.items() if keys & destroyed],
    }


def stage(rcsim: str, server: Path, seed: int, port: int, folder: Path) -> None:
    """Runs one incident, and saves its input and its truth."""
    chance = random.Random(seed)
    kind = chance.choice(KINDS)
    with tempfile.TemporaryDirectory() as place:
        cluster = Cluster(server, Path(place), port, has_aof=chance.random() < 0.4)
        try:
            masters, replicas = chance.choice([(3, 1), (3, 1), (3, 2), (4, 1)])
            cluster.create(masters, replicas, ping_period_s=chance.choice([1, 10, 10]))
            incident = Incident(cluster, chance)
            incident.write(incident.size)
            time.sleep(chance.uniform(3, 6))
            kind(incident)
            time.sleep(2 * NODE_TIMEOUT_MS / 1000 + chance.uniform(0, 4))
            script = subprocess.check_output([rcsim, "doctor", "--collect"], text=True)
            entry = chance.choice(cluster.running()).port
            output = shell(cluster, "-c", script, "sh", "redis-cli", "-h", "127.0.0.1", "-p", str(entry))
            folder.mkdir(parents=True, exist_ok=True)
            (folder / "cluster.txt").write_text(output)
            truth = {"kind": kind.__name__, **measure(cluster, actions(ask_doctor(rcsim, folder)))}
            (folder / "truth.json").write_text(json.dumps(truth, indent=1))
        except (StagingError, OSError) as error:
            print(f"seed {seed}: {kind.__name__} could not be staged: {error}", flush=True)
        finally:
            for node in cluster.nodes:
                node.kill()


def judge(answer: Json, truth: Json) -> dict[str, bool]:
    """The statements that apply to an incident, each with whether it is true."""
    verdict = answer["loss"]["answer"]
    dangers = [item["text"] for item in first_repair(answer) if item["mark"] == "danger"]
    results = {"the repair is not the one that was carried out": actions(answer) != truth["steps"]}
    if truth["lost"]:
        results["a loss got 'no sign of it'"] = verdict == "no-sign"
    else:
        results["a harmless incident was called a loss (yes or possibly)"] = verdict in ("yes", "possibly")
    if truth["holders"]:
        named = ids_in(" ".join(answer["loss"]["copies"]), answer)
        results["no node that has the lost keys was named"] = not set(named) & set(truth["holders"])
    if truth["destroyed"]:
        warned = set(ids_in(" ".join(dangers), answer))
        is_warned = warned >= set(truth["destroyed_on"]) and bool(dangers)
        results["an only copy was destroyed without DANGER"] = not is_warned
        copying = [item["text"] for item in first_repair(answer) if item["text"].startswith("1. Copy the data files")]
        is_saved = set(ids_in(" ".join(copying), answer)) >= set(truth["destroyed_on"]) and bool(copying)
        results["an only copy was destroyed without a step that saves it"] = not is_saved
    if truth["kind"] == "clean_failover" and not truth["lost"]:
        results["a clean failover got DANGER"] = bool(dangers)
    return results


def summarise(rcsim: str, folders: list[Path]) -> bool:
    """Prints each wrong answer and the totals. Returns whether the pass marks are met."""
    answers: dict[str, Counter[str]] = {}
    applying: Counter[str] = Counter()
    wrong: Counter[str] = Counter()
    for folder in folders:
        truth = json.loads((folder / "truth.json").read_text())
        answer = ask_doctor(rcsim, folder)
        row = f"{truth['kind']} ({'keys lost' if truth['lost'] else 'none lost'})"
        answers.setdefault(row, Counter())[answer["loss"]["answer"]] += 1
        for statement, is_true in judge(answer, truth).items():
            applying[statement] += 1
            wrong[statement] += is_true
            if is_true:
                print(f"{folder}: {truth['kind']}, {truth['lost']} keys lost: {statement}")
    print(f"\n{len(folders)} incidents\n{'':40}" + "".join(f"{word:>12}" for word in ANSWERS))
    for row, counts in sorted(answers.items()):
        print(f"{row:40}" + "".join(f"{counts[word]:12}" for word in ANSWERS))
    print()
    for statement, count in sorted(applying.items()):
        print(f"{wrong[statement]:4} of {count:3}: {statement}")
    alarm = "a harmless incident was called a loss (yes or possibly)"
    unmet = wrong["an only copy was destroyed without DANGER"] + wrong["the repair is not the one that was carried out"]
    return bool(folders) and not unmet and 20 * wrong[alarm] <= applying[alarm]


def main() -> None:
    """Stages the incidents, unless they are only judged again, and fails if a pass mark is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rcsim", help="the rcsim binary")
    parser.add_argument("--server", action="append", type=Path, help="a server with a redis-cli beside it; repeatable")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=20, help="the number of incidents")
    parser.add_argument("--jobs", type=int, default=8, help="the number of clusters at the same time")
    parser.add_argument("--port", type=int, default=21000, help=f"the first port; each job takes {PORTS}")
    parser.add_argument("--out", type=Path, default=Path("target/incidents/real"), help="the folder of the incidents")
    options = parser.parse_args()
    seeds = range(options.seed, options.seed + options.seeds)
    free_ports: queue.Queue[int] = queue.Queue()
    for job in range(options.jobs):
        free_ports.put(options.port + job * PORTS)

    def run(seed: int) -> None:
        port = free_ports.get()
        folder = options.out / str(seed)
        (folder / "truth.json").unlink(missing_ok=True)
        stage(options.rcsim, options.server[seed % len(options.server)].absolute(), seed, port, folder)
        free_ports.put(port)

    if options.server:
        with ThreadPoolExecutor(options.jobs) as pool:
            list(pool.map(run, seeds))
    folders = [options.out / str(seed) for seed in seeds if (options.out / str(seed) / "truth.json").exists()]
    sys.exit(0 if summarise(options.rcsim, folders) else 1)


if __name__ == "__main__":
    main()
