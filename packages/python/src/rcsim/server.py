"""The process `rcsim serve`: its start, its end, and what it says when it fails."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
import weakref
from pathlib import Path
from typing import Any

from .binary import find_binary
from .connection import Connection, RefusedError
from .errors import ServerError

# pytest shows the line of the test.
__tracebackhide__ = True

# A cluster that a scenario creates by redis-cli may need some seconds, in real time unless `speed` says otherwise.
START_LIMIT_S = 60.0
END_LIMIT_S = 5.0
# How much of the output of a dead server an error shows.
OUTPUT_LINES = 20


class Server:
    """A running server. It ends with `close`, with this object, or with this process, however that ends."""

    def __init__(self, arguments: list[str], scenario: str | None, port: int) -> None:
        """Starts it; `scenario` is the text of a scenario whose file is to be made for it."""
        folder = Path(tempfile.mkdtemp(prefix="rcsim-"))
        ports_file, self._output = folder / "ports.json", folder / "output.txt"
        command = [find_binary(), "serve", "--quiet", "--until-eof", f"--port={port}", f"--ports-file={ports_file}"]
        if scenario is not None:
            file = folder / "scenario.json"
            file.write_text(scenario, encoding="utf-8")
            command.append(str(file))
        try:
            with self._output.open("wb") as output:
                self._process = subprocess.Popen(
                    [*command, *arguments],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.DEVNULL,
                    stderr=output,
                    # Ctrl-C at the prompt of a debugger must not end the cluster.
                    start_new_session=True,
                    creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),
                )
        except OSError as error:
            shutil.rmtree(folder, ignore_errors=True)
            raise ServerError(f"{command[0]} cannot be started: {error}") from error
        self._end = weakref.finalize(self, _end, self._process, folder, os.getpid())
        try:
            self.description: dict[str, Any] = self._wait_for(ports_file)
        except BaseException:
            self._end()
            raise
        self._address = (self.description["nodes"][0]["host"], self.description["order_port"])
        self.connection = Connection(*self._address)

    def _wait_for(self, ports_file: Path) -> dict[str, Any]:
        """The file is there, and complete, as soon as the cluster can be used."""
        end = time.monotonic() + START_LIMIT_S
        while not ports_file.exists():
            if self._process.poll() is not None:
                raise self.failure("rcsim serve did not start")
            if time.monotonic() > end:
                raise ServerError(
                    f"the cluster cannot be used {START_LIMIT_S:.0f} seconds after its start; "
                    f"`rcsim run` shows what becomes of the scenario{self._last_output()}"
                )
            time.sleep(0.002)
        description: dict[str, Any] = json.loads(ports_file.read_text(encoding="utf-8"))
        return description

    def ask_if_able(self, order: str) -> str | None:
        """Gives an order without waiting for those of other threads. None if the server has ended or is stuck."""
        connection = Connection(*self._address, END_LIMIT_S)
        with contextlib.closing(connection), contextlib.suppress(OSError, EOFError, RefusedError):
            if self._process.poll() is None:
                return connection.ask("RCSIM", order)
        return None

    def failure(self, what: str) -> ServerError:
        """The error for a server that does not answer: with its exit status and its last output."""
        if not self._end.alive:
            return ServerError("the cluster is closed; start another one")
        try:
            code = self._process.wait(END_LIMIT_S)
            status = f"exit status {code}" if code >= 0 else f"ended by {signal.Signals(-code).name}"
        except subprocess.TimeoutExpired:
            status = "it runs, but has closed the connection"
        return ServerError(f"{what} ({status}){self._last_output()}")

    def _last_output(self) -> str:
        lines = self._output.read_text(encoding="utf-8", errors="replace").strip().splitlines()[-OUTPUT_LINES:]
        return "\n  ".join([". Its last output:", *lines]) if lines else ""

    def close(self) -> None:
        """Ends the server, if it runs."""
        self.connection.close()
        self._end()


def _end(process: subprocess.Popen[bytes], folder: Path, owner: int) -> None:
    if os.getpid() != owner:
        return  # a fork of the process that has started the server
    if process.stdin:
        process.stdin.close()
    process.kill()  # after SIGTERM it would work out a verdict that nobody reads
    process.wait()
    shutil.rmtree(folder, ignore_errors=True)
