"""Runs a command under Wine with a console and with pipes of Windows. PowerShell needs the one, Node.js the others."""

import shutil
import subprocess
import sys

program, *arguments = sys.argv[1:]
ended = subprocess.run(
    [shutil.which(program) or program, *arguments],
    input=b"",
    stdout=subprocess.PIPE,
    stderr=subprocess.STDOUT,
    creationflags=subprocess.CREATE_NO_WINDOW,
    check=False,
)
sys.stdout.buffer.write(ended.stdout)
sys.exit(ended.returncode != 0)
