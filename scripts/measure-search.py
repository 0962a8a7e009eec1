#!/usr/bin/env python3
"""Measures what `rcsim test` saves by branches and by ending a run with its test.

measure-search.py RCSIM              suites of 10 and 100 tests; needs pytest and redis-py
measure-search.py RCSIM --real-time  the suite of 10 tests, also through real ports
measure-search.py RCSIM --budget     the suite of 100 tests with a budget of 10 s
measure-search.py RCSIM --node DIR   suites of 100 tests; DIR is a node_modules with Jest, Mocha and ioredis
measure-search.py RCSIM COMMAND...   each quoted command with and without branches, whose reports must agree
"""

import json
import resource
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, NamedTuple

HEAD = """
import pytest
from redis.cluster import ClusterNode, RedisCluster

@pytest.fixture(scope="module")
def redis():
    return RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", port) for port in (17000, 17001, 17002)])
"""
TEST = """
def test_{0}(redis):
    redis.set("{0}", "1")
    assert redis.get("{0}") == b"1"
"""
NODE_HEAD = """
const assert = require("node:assert");
const redis = new (require("ioredis").Cluster)([{ host: "n1", port: 6379 }]);
describe("keys", () => {
  (globalThis.afterAll ?? after)(() => redis.disconnect());
"""
NODE_TEST = """
  it("{0}", async () => {{
    await redis.set("{0}", "1");
    assert.equal(await redis.get("{0}"), "1");
  }});
"""


class Cost(NamedTuple):
    """The time of a command with all its processes, and its JSON."""

    processor_s: float
    wall_s: float
    report: dict[str, Any]


def measure(words: list[str], folder: str = ".") -> Cost:
    """Runs rcsim, which must reach a verdict."""

    def used() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    processor, wall = used(), time.monotonic()
    ended = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)
    if ended.returncode not in (0, 1, 5, 6):
        sys.exit(f"{shlex.join(words)}: exit code {ended.returncode}\n{ended.stderr}")
    return Cost(used() - processor, time.monotonic() - wall, json.loads(ended.stdout))


def compare_branches(search: list[str], commands: list[str]) -> None:
    """Searches each command both ways, in turn."""
    forked_s = anew_s = 0.0
    for command in commands:
        words = ["--", *shlex.split(command)]
        forked, anew = measure([*search, *words]), measure([*search, "--no-branches", *words])
        if forked.report != anew.report:
            sys.exit(f"{command}: the reports differ")
        forked_s, anew_s = forked_s + forked.processor_s, anew_s + anew.processor_s
        print(f"{command}: {forked.processor_s:.1f} s, without branches {anew.processor_s:.1f} s", flush=True)
    print(f"in all: {forked_s:.1f} s against {anew_s:.1f} s, {forked_s / anew_s:.2f}")


def key_names(count: int) -> list[str]:
    """Keys have no digits, so that each test has kinds of its own."""
    return [str(number).translate(str.maketrans("0123456789", "ghijklmnop")) for number in range(count)]


def plain_run(rcsim: str, arguments: list[str], folder: str) -> Cost:
    """Runs a suite once, without faults."""
    Path(folder, "quiet.json").write_text('{"name": "quiet", "end": "timeline"}')
    return measure([rcsim, "run", "quiet.json", "--format", "json", *arguments], folder)


def write_suite(folder: str, tests: int) -> list[str]:
    """Returns its arguments."""
    Path(folder, f"test_{tests}.py").write_text(HEAD + "".join(map(TEST.format, key_names(tests))))
    return ["--port", "17000", "--", sys.executable, "-m", "pytest", f"test_{tests}.py"]


def compare_suites(search: list[str], folder: str) -> None:
    """Shows how a search grows with its tests."""
    small, large = (measure([*search, *write_suite(folder, tests)], folder) for tests in (10, 100))
    plain = plain_run(search[0], write_suite(folder, 100), folder)
    for tests, cost in ((10, small), (100, large)):
        print(f"{tests} tests: {len(cost.report['runs'])} runs, {cost.processor_s:.1f} s")
    fault_s = large.processor_s / len(large.report["runs"])
    print(f"100 against 10: {large.processor_s / small.processor_s:.1f}")
    print(f"a fault: {fault_s:.3f} s; a plain run: {plain.processor_s:.2f} s; {fault_s / plain.processor_s:.2f}")


def compare_real_time(search: list[str], folder: str) -> None:
    """Compares wall time, because outages take no processor time."""
    inside, real = (measure([*search, *mode, *write_suite(folder, 10)], folder) for mode in ([], ["--real-time"]))
    print(f"wall time: {inside.wall_s:.1f} s against {real.wall_s:.1f} s, {inside.wall_s / real.wall_s:.3f}")


def compare_budget(rcsim: str, folder: str) -> None:
    """Compares wall time, which is what a budget limits."""
    suite = write_suite(folder, 100)
    plain = plain_run(rcsim, suite, folder)
    cost = measure([rcsim, "test", "--jobs", "1", "--budget", "10s", "--format", "json", *suite], folder)
    print(f"budget: 10 s; a plain run: {plain.wall_s:.1f} s; the search: {cost.wall_s:.1f} s; {cost.report['reason']}")


def compare_node_runners(search: list[str], modules: str, folder: str) -> None:
    """Makes every 23rd run, on ten files with ten tests each."""
    Path(folder, "node_modules").symlink_to(Path(modules).resolve())
    Path(folder, "package.json").write_text("{}")
    Path(folder, "test").mkdir()
    for file in range(10):
        tests = "".join(map(NODE_TEST.format, key_names(100)[10 * file : 10 * file + 10]))
        Path(folder, "test", f"{file}.test.js").write_text(NODE_HEAD + tests + "});")
    for runner in ("jest", "mocha"):
        arguments = ["--", f"node_modules/.bin/{runner}"]
        plain_s = plain_run(search[0], arguments, folder).processor_s
        cost = measure([*search, "--shard", "1/23", *arguments], folder)
        fault_s = cost.processor_s / cost.report["runs_made"]
        print(f"{runner}: a fault: {fault_s:.3f} s; a plain run: {plain_s:.2f} s; {fault_s / plain_s:.2f}", flush=True)


def main() -> None:
    """Makes the comparison that the arguments select."""
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    search = [str(Path(sys.argv[1]).resolve()), "test", "--jobs", "1", "--budget", "60min", "--format", "json"]
    with tempfile.TemporaryDirectory() as folder:
        if sys.argv[2:] == ["--real-time"]:
            compare_real_time(search, folder)
        elif sys.argv[2:] == ["--budget"]:
            compare_budget(search[0], folder)
        elif sys.argv[2:3] == ["--node"]:
            compare_node_runners(search, sys.argv[3], folder)
        elif sys.argv[2:]:
            compare_branches(search, sys.argv[2:])
        else:
            compare_suites(search, folder)


if __name__ == "__main__":
    main()
