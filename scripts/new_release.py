#!/usr/bin/env python3
"""Says what rcsim does not yet know about server binaries: scripts/new_release.py RCSIM SERVER….

It compares each binary with the model of its release: the names of the settings, the RDB version, and the exit codes
of the built-in examples and lessons. The exit status is 1 if anything differs, and 2 if a binary cannot be compared.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

SCENARIOS = Path(__file__).resolve().parent.parent / "scenarios"
FOLDERS = ("lessons", "course")
# The two sides have different timings, so a scenario differs only if they share no exit code over these seeds.
SEEDS = range(1, 9)
# A payload of DUMP ends with the RDB version, in two bytes, and a checksum of eight.
RDB_VERSION = (
    "redis.call('SET', KEYS[1], 1) local payload = redis.call('DUMP', KEYS[1]) "
    "return payload:byte(-10) + 256 * payload:byte(-9)"
)


class NotComparableError(Exception):
    """A binary or rcsim has not answered."""


@dataclass(frozen=True)
class Side:
    """The model of a release, or its binary."""

    rcsim: str
    options: tuple[str, ...]

    def ask(self, *words: str) -> list[str]:
        """The lines of a master's reply."""
        command = [self.rcsim, "cli", "lessons/hello", *self.options, "--", "-h", "n1", *words]
        ended = subprocess.run(command, capture_output=True, text=True, check=False)
        if ended.returncode != 0:
            raise NotComparableError(ended.stderr.strip())
        return ended.stdout.splitlines()

    def run(self, scenario: Path, seed: int | None) -> tuple[int, str]:
        """The exit code of a run, and its verdict or error. Without a seed, the scenario has its own."""
        seeded = [] if seed is None else ["--seed", str(seed)]
        command = [self.rcsim, "run", str(scenario), "--quiet", "--format", "json", *self.options, *seeded]
        ended = subprocess.run(command, capture_output=True, text=True, check=False)
        report = json.loads(ended.stdout or "{}")
        return ended.returncode, str(report.get("verdict_text", ended.stderr.strip()))


def release_of(server: str) -> str:
    """The name that a scenario gives the binary's release, such as valkey-9.2.2."""
    line = subprocess.run([server, "--version"], capture_output=True, text=True, check=False).stdout
    number = re.search(r"v=(\d+\.\d+\.\d+)", line)
    if number is None:
        message = f"{server} --version prints no release; give the path of a redis-server or valkey-server"
        raise NotComparableError(message)
    return f"{'redis' if line.startswith('Redis') else 'valkey'}-{number[1]}"


def different_ending(scenario: Path, model: Side, binary: Side) -> str | None:
    """How the binary ends a scenario, if the model ends it differently with every seed."""
    expected, found = set(), set()
    for seed in (None, *SEEDS):
        expected.add(model.run(scenario, seed)[0])
        code, text = binary.run(scenario, seed)
        found.add(code)
        if expected & found:
            return None
    return f"{scenario.parent.name}/{scenario.stem} exits with {sorted(found)} instead of {sorted(expected)}: {text}"


def differences(rcsim: str, server: str, release: str) -> Iterator[str]:
    """What the binary does and its model does not."""
    model = Side(rcsim, ("--set", f"version={release}"))
    binary = Side(rcsim, (*model.options, "--server", server))

    [known], [real] = (side.ask("EVAL", RDB_VERSION, "1", "b") for side in (model, binary))
    if known != real:
        yield f"its RDB version is {real}, and rcsim assumes {known}"

    known_names, real_names = (set(side.ask("CONFIG", "GET", "*")[::2]) for side in (model, binary))
    if new := sorted(real_names - known_names):
        yield f"new settings: {', '.join(new)}"
    if gone := sorted(known_names - real_names):
        yield f"settings that it lacks, or that this build leaves out: {', '.join(gone)}"

    scenarios = sorted(path for folder in FOLDERS for path in (SCENARIOS / folder).glob("*.json"))
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        yield from filter(None, pool.map(lambda it: different_ending(it, model, binary), scenarios))


def main(arguments: list[str]) -> int:
    """Prints the differences of each binary, and returns the exit status."""
    if len(arguments) < 2:
        print(__doc__, file=sys.stderr)
        return 2
    rcsim, *servers = arguments
    status = 0
    for server in servers:
        try:
            release = release_of(server)
            found = list(differences(rcsim, server, release))
        except (NotComparableError, OSError) as error:
            print(f"{server}: {error}", file=sys.stderr)
            status = 2
            continue
        print(f"{release} ({server})", *(found or ["rcsim knows all that was compared"]), sep="\n  ")
        status = max(status, int(bool(found)))
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
