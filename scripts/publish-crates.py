#!/usr/bin/env python3
"""Publishes the workspace's crates on crates.io, each after those that it needs.

crates.io takes five new crates at once and then one every ten minutes, at which `cargo publish --workspace` gives up.
This script waits instead. It skips what is already published, so after an error, just run it again.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import time
from graphlib import TopologicalSorter
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
WAIT_SECONDS = 610
ATTEMPTS = 3


def crates() -> dict[str, str]:
    """Returns each crate to publish with its repository's URL, in the order of their dependencies."""
    metadata = subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version", "1"], cwd=ROOT)
    packages = {it["name"]: it for it in json.loads(metadata)["packages"] if it["publish"] != []}
    # Cargo drops a development dependency that has no version.
    needs = {
        name: [it["name"] for it in package["dependencies"] if it["name"] in packages and it["req"] != "*"]
        for name, package in packages.items()
    }
    return {name: packages[name]["repository"] for name in TopologicalSorter(needs).static_order()}


def publish(name: str) -> str:
    """Publishes one crate and returns the outcome in words, or exits."""
    command = ["cargo", "publish", "--locked", "--package", name]
    for attempt in range(ATTEMPTS):
        if attempt:
            print(f"{name}: waiting ten minutes for the rate limit of crates.io", flush=True)
            time.sleep(WAIT_SECONDS)
        ended = subprocess.run(command, cwd=ROOT, stderr=subprocess.PIPE, text=True, check=False)
        if ended.returncode == 0:
            return "published"
        if "already exists on crates.io" in ended.stderr:
            return "already published"
        if "status 429" not in ended.stderr:
            break
    sys.exit(f"{ended.stderr}error: {name} was not published: fix the error above, and run this again")


def main() -> None:
    """Lists or publishes the crates."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--upload", action="store_true", help="publish the crates; without it, they are only listed")
    upload = parser.parse_args().upload
    found = crates()
    if upload and not all(found.values()):
        sys.exit("error: a published version cannot be changed, so first set `repository` in Cargo.toml")
    for name in found:
        print(f"{name}: {publish(name)}" if upload else name, flush=True)


if __name__ == "__main__":
    main()
