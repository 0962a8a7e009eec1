"""Sends a payment again if its reply is lost. It has no client library, whose start would take long under emulation."""

import _socket

for _ in range(2):
    link = _socket.socket()
    link.settimeout(1)
    try:
        link.connect((b"n1", 6379))
        link.sendall(b"*2\r\n$4\r\nINCR\r\n$1\r\nb\r\n")
        reply = link.recv(99)
    except OSError:
        continue
    if reply == b":2\r\n":
        raise SystemExit("credited twice")
    if reply:
        break
