#!/usr/bin/env python3
"""Records which known bugs real servers have shown, for `rcsim bugs`.

    rcsim bugs --server PATH --format json > answers.json       for each server; about 15 minutes on one core
    scripts/bugs-of-binaries.py answers.json…

Each file replaces the answers for its server and its bugs in crates/cli/src/bugs/seen.txt.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path

LIST = Path(__file__).resolve().parent.parent / "crates/cli/src/bugs/seen.txt"
HEAD = "# Written by scripts/bugs-of-binaries.py: each server, and the bugs that it has shown in virtual time."


def main() -> None:
    """Reads the files that the command line names."""
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    lines = dict(line.split(": ") for line in LIST.read_text().splitlines() if not line.startswith("#"))
    for file in sys.argv[1:]:
        answers = json.loads(Path(file).read_text())
        server = f"{answers['binary']['product']} {answers['binary']['release']}"
        kept = set(lines.get(server, "").split()) - {bug["id"] for bug in answers["bugs"]}
        lines[server] = " ".join(sorted(kept | {bug["id"] for bug in answers["bugs"] if bug["answer"] == "seen"}))
    LIST.write_text("\n".join([HEAD, *(f"{server}: {bugs}" for server, bugs in sorted(lines.items()))]) + "\n")


if __name__ == "__main__":
    main()
