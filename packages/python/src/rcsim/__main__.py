"""`python -m rcsim` is the command `rcsim`."""

from __future__ import annotations

import os
import signal
import subprocess
import sys

from .binary import find_binary
from .errors import ServerError


def main() -> None:
    """Replaces this process by the command."""
    try:
        command = [find_binary(), *sys.argv[1:]]
    except ServerError as error:
        sys.exit(f"error: {error}")
    if os.name == "nt":
        # There `exec` would return to the shell at once. Ctrl-C reaches both processes, and this one waits.
        signal.signal(signal.SIGINT, lambda *_: None)
        sys.exit(subprocess.run(command, check=False).returncode)
    os.execv(command[0], command)


if __name__ == "__main__":
    main()
