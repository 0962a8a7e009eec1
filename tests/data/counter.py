"""Increments a key of n1 for two seconds. The argument says what it does after an error."""

import itertools
import os
import socket
import sys
import time

MODE = sys.argv[1]
NODES = itertools.cycle(os.environ["RCSIM_NODES"].split(","))


def increment(node: str) -> None:
    """Sends one INCR on a new connection, and raises unless it succeeds."""
    host, port = node.split(":")
    with socket.create_connection((host.encode(), int(port)), None if MODE == "waits" else 1) as connection:
        connection.sendall(b"INCR b\r\n")
        if not (reply := connection.recv(100)).startswith(b":"):
            raise ConnectionError(reply)


node, count = next(NODES), 0
while count < 20:
    try:
        increment(node)
        count += 1
    except OSError:
        if MODE != "retries":
            raise
        node = next(NODES)
    time.sleep(0.1)
print("counted", count)
