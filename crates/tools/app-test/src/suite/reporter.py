"""rcsim loads this into pytest inside the simulation.

It stretches the timeouts of pytest-timeout, and writes one line of JSON for each event to a device that only rcsim
reads. It skips no test. `report.rs` describes the events.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Generator

# Tests may replace these with mocks, so they are taken before any test is loaded.
from json import dumps
from os import getpid, write
from os.path import relpath
from traceback import walk_tb
from typing import Any

import pytest

DEVICE = "/dev/rcsim/report"
# A runner sets this variable, so that a runner which one of its tests starts is left alone.
OUTER_RUNNER = "RCSIM_TEST_RUNNER"
# In characters. One write has to hold a whole event.
LONGEST_TEXT = 3000


def pytest_sessionstart(session: pytest.Session) -> None:
    """Follows the session, unless its tests run in the workers of pytest-xdist, and so side by side."""
    plugins = session.config.pluginmanager
    if OUTER_RUNNER in os.environ or plugins.hasplugin("dsession") or hasattr(session.config, "workerinput"):
        return
    # Releases before 6.1 lack this, and their output is read instead.
    if not hasattr(session.config, "rootpath"):
        return
    os.environ[OUTER_RUNNER] = "pytest"
    plugins.register(Report(session.config))


class Report:
    """Writes the events of one session."""

    # What a test gets beyond its own timeout. rcsim appends the line that sets it.
    extra_s = 0.0

    def __init__(self, config: pytest.Config) -> None:
        self.config = config
        self.device = os.open(DEVICE, os.O_WRONLY)
        self.process = getpid()
        self.has_failed = False
        self.has_run_test = False
        # The exception of each phase of a test. Whether it counts is only known when that phase is logged.
        self.errors: dict[str | None, BaseException | None] = {}
        self.timeouts: Any = config.pluginmanager.get_plugin("timeout")
        stretches = self.extra_s > 0 and hasattr(self.timeouts, "pytest_timeout_set_timer")
        self.write({"event": "started", "runner": "pytest", "stretches": stretches})

    @pytest.hookimpl(optionalhook=True, tryfirst=True)
    def pytest_timeout_set_timer(self, item: pytest.Item, settings: Any) -> Any:
        """Lets a test outlive an outage. After a failure, many long timeouts in a row would look like a hang."""
        if self.has_failed or not hasattr(self.timeouts, "pytest_timeout_set_timer"):
            return None
        longer = settings._replace(timeout=settings.timeout + self.extra_s)
        return self.timeouts.pytest_timeout_set_timer(item, longer)

    @pytest.hookimpl(trylast=True)
    def pytest_sessionfinish(self) -> None:
        """A process that does not exit after this is kept alive only by what a failed test has left open."""
        if self.has_failed:
            self.write({"event": "ended"})

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> Generator[None, None, None]:
        """Keeps the exception, of which a report has only the text."""
        yield
        self.errors[call.when] = call.excinfo.value if call.excinfo else None

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Reports a failure at once, and a pass after its teardown."""
        # The exception must not keep the objects of its test alive.
        error = self.errors.pop(report.when, None)
        if report.failed:
            self.fail(report, error)
        elif report.when == "call":
            self.has_run_test = True
        elif report.when == "teardown" and self.has_run_test:
            self.has_run_test = False
            if not self.has_failed:
                self.write({"event": "passed", **self.address_of(report)})

    def fail(self, report: pytest.TestReport, error: BaseException | None) -> None:
        """Reports each exception of a failed phase. A test can fail without one, as when it was expected to fail."""
        self.has_failed = True
        event = {"event": "failed", "phase": None if report.when == "call" else report.when, **self.address_of(report)}
        if error is None:
            crash = getattr(report.longrepr, "reprcrash", None)
            self.write({**event, "message": shortened(crash.message if crash else report.longreprtext)})
            return
        for member in members_of(error):
            self.write({**event, **describe(member)})

    def address_of(self, report: pytest.TestReport) -> dict[str, Any]:
        """The file of a test as pytest prints it, with its classes and its name."""
        path, bracket, parameters = str(report.nodeid).partition("[")
        parts = path.split("::")
        # Only the heading of a subtest has its description.
        subtest = (report.head_line or "")[len(report.location[2]) :]
        parts[-1] += shortened(bracket + parameters + subtest)
        file = relpath(self.config.rootpath / parts[0], self.config.invocation_params.dir)
        return {"file": file, "names": parts[1:]}

    def write(self, event: dict[str, Any]) -> None:
        """Writes one line."""
        # If a test has closed the descriptor, there are no further events, and rcsim lets the run continue to its end.
        with contextlib.suppress(OSError):
            # pytest-forked runs a test in a child, and logs it again in the parent.
            if getpid() == self.process:
                write(self.device, f"{dumps(event, ensure_ascii=False)}\n".encode(errors="replace"))


def members_of(error: BaseException) -> list[BaseException]:
    """The exceptions in a group, such as that of several teardowns, or else the exception itself."""
    if not any(base.__name__ == "BaseExceptionGroup" for base in type(error).__mro__):
        return [error]
    group: Any = error
    return [member for part in group.exceptions for member in members_of(part)]


def describe(error: BaseException) -> dict[str, str]:
    """The class, the message and the frames, of which the innermost comes first."""
    kind = type(error)
    module = "" if kind.__module__ in ("builtins", "__main__") else f"{kind.__module__}."
    try:
        message = str(error)
    except Exception:
        message = "an error that cannot be read"
    places = [f"at ({frame.f_code.co_filename}:{line})" for frame, line in walk_tb(error.__traceback__)]
    frames = "\n".join(reversed(places))
    return {"class": module + kind.__qualname__, "message": shortened(message), "frames": frames[: 4 * LONGEST_TEXT]}


def shortened(text: str) -> str:
    """As much of a text as an event has room for."""
    return text[:LONGEST_TEXT]
