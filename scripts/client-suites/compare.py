#!/usr/bin/env python3
"""Compares what the suites of client libraries found on a simulated cluster and on a real one.

Reads the JUnit files that client-suites.sh leaves, SUITE-rcsim.xml and SUITE-real.xml. Each test that passes on the
real cluster only needs a line in the file of reasons; one without such a line is new, and makes the exit code 1.
"""

from __future__ import annotations

import argparse
import sys
import xml.etree.ElementTree as ElementTree
from collections import Counter
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

BEGIN = "<!-- client-suites: begin -->"
END = "<!-- client-suites: end -->"


@dataclass(frozen=True)
class Reason:
    """Why the tests of a suite whose names match a pattern fail on rcsim."""

    suite: str
    pattern: str
    text: str

    def explains(self, suite: str, test: str) -> bool:
        """Whether this is why the test fails."""
        return fnmatchcase(suite, self.suite) and fnmatchcase(test, self.pattern)


def read_reasons(file: Path) -> list[Reason]:
    """The lines SUITE | TEST | REASON of a file."""
    reasons = []
    for number, line in enumerate(file.read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        fields = [field.strip() for field in line.split("|", 2)]
        if len(fields) != 3 or not all(fields):
            sys.exit(f"{file}:{number}: expected SUITE | TEST | REASON, found: {line}")
        # Only * is special: the names of tests have brackets.
        reasons.append(Reason(fields[0], fields[1].replace("[", "[[]"), fields[2]))
    return reasons


def read_results(file: Path) -> dict[str, bool]:
    """Each test that was not skipped, and whether it passed; names that occur repeatedly are numbered."""
    if not file.exists():
        sys.exit(f"there are no results {file}: run scripts/client-suites.sh")
    results: dict[str, bool] = {}
    seen: Counter[str] = Counter()
    for case in ElementTree.parse(file).iter("testcase"):
        name = " ".join(f"{case.get('classname', '')} {case.get('name', '')}".split())
        if case.find("error") is not None:
            # In setup or teardown. A teardown that fails has an element of its own, behind that of the test.
            results[name] = False
        elif case.find("skipped") is None:
            seen[name] += 1
            key = name if seen[name] == 1 else f"{name} #{seen[name]}"
            results[key] = case.find("failure") is None
    return results


def renew_table(file: Path, rows: list[str]) -> None:
    """Puts the table between the two marks of a page."""
    text = file.read_text()
    before, begin, rest = text.partition(BEGIN)
    _, end, after = rest.partition(END)
    if not begin or not end:
        sys.exit(f"{file} has no lines {BEGIN} and {END}, between which the table belongs")
    file.write_text(before + begin + "\n" + "\n".join(rows) + "\n" + end + after)


def main() -> int:
    """Prints what fails only on rcsim; the exit code."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    parser.add_argument("suites", nargs="+", metavar="SUITE=TITLE", help="a suite, and what the table calls it")
    parser.add_argument("--results", type=Path, required=True, help="the folder with the JUnit files")
    parser.add_argument("--reasons", type=Path, required=True, help="the file of reasons")
    parser.add_argument("--table", type=Path, help="the page whose table is renewed")
    parser.add_argument("--only-rcsim", action="store_true", help="there are no results of a real cluster")
    arguments = parser.parse_args()
    suites = dict(named.partition("=")[::2] for named in arguments.suites)

    reasons = read_reasons(arguments.reasons)
    used: set[Reason | None] = set()
    rows = ["| Suite | Pass on both | Fail only on rcsim | Fail on both |", "|---|---|---|---|"]
    unexplained = 0
    for suite, title in suites.items():
        rcsim = read_results(arguments.results / f"{suite}-rcsim.xml")
        if arguments.only_rcsim:
            real = dict.fromkeys(rcsim, True)
        else:
            real = read_results(arguments.results / f"{suite}-real.xml")
        if not any(real.values()):
            sys.exit(f"no test of {suite} has passed: see the logs in {arguments.results}")
        # A test that did not run here, because a hook before it failed, has failed.
        failed = [test for test in real if not rcsim.get(test, False)]
        worse = [test for test in failed if real[test]]
        both = sum(passed and rcsim.get(test, False) for test, passed in real.items())
        rows.append(f"| {title or suite} | {both} | {len(worse)} | {len(failed) - len(worse)} |")
        print(f"\n{suite}: {both} pass, {len(worse)} fail" + ("" if arguments.only_rcsim else " only on rcsim"))
        for test in failed:
            reason = next((reason for reason in reasons if reason.explains(suite, test)), None)
            used.add(reason)
            if real[test]:
                unexplained += reason is None
                print(f"  {test}: {reason.text if reason else 'NEW, without a reason'}")
        for test in (test for test, passed in real.items() if not passed and rcsim.get(test, False)):
            print(f"  {test}: fails only on the real cluster")

    if arguments.table:
        renew_table(arguments.table, rows)
        for reason in (reason for reason in reasons if reason not in used):
            print(f"\nno test fails any more for this reason: {reason.suite} | {reason.pattern} | {reason.text}")
    if unexplained:
        print(f"\n{unexplained} tests fail for no known reason: mend rcsim, or add them to {arguments.reasons}")
    return 1 if unexplained else 0


if __name__ == "__main__":
    sys.exit(main())
