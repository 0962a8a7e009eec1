#!/usr/bin/env python3
"""Records which known bugs real servers have shown, for `rcsim bugs`.

    rcsim bugs --server PATH --format json > answers.json       for each server; about 15 minutes on one core
    scripts/bugs-of-binaries.py answers.json…

Each answer adds its server to `seen-in-virtual-time` in the bug's record, or removes it if the bug was not seen.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path

RECORDS = Path(__file__).resolve().parent.parent / "crates/sim/check/bugs"
KEY = "seen-in-virtual-time: "


def update(record: Path, server: str, answer: str) -> None:
    """Rewrites the one line of a record, which may be missing or become empty."""
    lines = record.read_text(encoding="utf-8").split("\n")
    index = next(index for index, line in enumerate(lines) if line.startswith(KEY) or line == "```")
    servers = set(lines.pop(index)[len(KEY) :].split(", ")) if lines[index].startswith(KEY) else set()
    if answer == "seen":
        servers.add(server)
    elif answer == "not-seen":
        servers.discard(server)
    if servers:
        lines.insert(index, KEY + ", ".join(sorted(servers)))
    record.write_text("\n".join(lines), encoding="utf-8")


def main() -> None:
    """Reads the files that the command line names."""
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    for file in sys.argv[1:]:
        answers = json.loads(Path(file).read_text())
        server = f"{answers['binary']['product']} {answers['binary']['release']}"
        for bug in answers["bugs"]:
            update(RECORDS / f"{bug['id']}.md", server, bug["answer"])


if __name__ == "__main__":
    main()
