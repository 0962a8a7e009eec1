"""Keeps an application at work while a situation is played."""

from __future__ import annotations

import threading
from collections.abc import Callable

# pytest shows the application's lines.
__tracebackhide__ = True

PAUSE_S = 0.01


class Worker:
    """Calls a function again and again in a thread, until it raises. The methods that wait raise that exception."""

    def __init__(self, work: Callable[[], object]) -> None:
        self._changed = threading.Condition()
        self._stopped = threading.Event()
        self._begun = self._returned = 0
        self._error: BaseException | None = None
        # A call that hangs must not keep the process alive.
        threading.Thread(target=self._repeat, args=[work], name="rcsim-work", daemon=True).start()

    def hold(self, seconds: float) -> None:
        """Lets it work for this long."""
        self._wait(lambda: False, seconds)

    def completes_new_call(self, seconds: float) -> bool:
        """Whether a call that has not begun yet returns within this time."""
        begun = self._begun
        return self._wait(lambda: self._returned > begun, seconds)

    def stop(self) -> None:
        """Begins no further call."""
        with self._changed:
            self._stopped.set()

    def finishes(self, seconds: float) -> bool:
        """Stops, and returns whether the last call ends within this time."""
        self.stop()
        return self._wait(lambda: self._returned == self._begun, seconds)

    def _wait(self, holds: Callable[[], bool], seconds: float) -> bool:
        with self._changed:
            has_held = self._changed.wait_for(lambda: self._error is not None or holds(), seconds)
            if self._error is not None:
                raise self._error
            return has_held

    def _repeat(self, work: Callable[[], object]) -> None:
        while self._error is None:
            with self._changed:
                if self._stopped.is_set():
                    return
                self._begun += 1
            try:
                work()
            except BaseException as error:  # that of `pytest.fail` is no Exception
                self._error = error
            with self._changed:
                self._returned += 1
                self._changed.notify_all()
            self._stopped.wait(PAUSE_S)
