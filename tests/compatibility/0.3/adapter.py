"""An adapter that knows only the protocol of release 0.3. A missing field or an unknown request ends it.

Its client fetches the slot map once, so it works only in a healthy cluster.
"""

# All values are JSON.
# ruff: noqa: ANN001, ANN003, ANN002, ANN202, ANN204, PERF203

import binascii
import contextlib
import json
import socket
import sys
import threading
import time

WORKLOADS = (
    "commands pipelines transactions scripts blocking-reads scans pub-sub sharded-pub-sub watches multi-key "
    "raw-commands password patterns unsubscribes sharded-unsubscribes"
)
OUTPUT = threading.Lock()


def _write(**line):
    with OUTPUT:
        print(json.dumps(line), flush=True)


class _Connection:
    def __init__(self, address, password):
        self.socket = socket.create_connection(address)
        self.input = self.socket.makefile("rb")
        if password:
            self.ask("AUTH", password)

    def send(self, *words):
        parts = [str(word).encode() for word in words]
        self.socket.sendall(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(it), it) for it in parts))

    def read(self):
        line = self.input.readline().decode().rstrip()
        kind, rest = line[:1], line[1:]
        if not kind:
            raise ConnectionError("the connection is closed")
        if kind == "-":
            return {"error": f"ReplyError: {rest}"}
        if kind in "+:":
            return int(rest) if kind == ":" else rest
        if rest == "-1":
            return None
        return self.input.read(int(rest) + 2)[:-2].decode() if kind == "$" else [self.read() for _ in range(int(rest))]

    def ask(self, *words):
        self.send(*words)
        return self.read()

    def listen(self):
        with contextlib.suppress(OSError):
            while push := self.read():
                if push[0].endswith("message"):
                    _write(channel=push[-2], message=push[-1])


class _Client:
    def connect(self, seeds, timeout_ms, replicas, password=None, **_):
        assert timeout_ms > 0
        assert replicas is False
        self.password, self.connections = password, {}
        self.ranges = self.node((seeds[0]["host"], seeds[0]["port"])).ask("CLUSTER", "SLOTS")

    def node(self, address, *, listens=False):
        if (address, listens) not in self.connections:
            self.connections[address, listens] = connection = _Connection(address, self.password)
            if listens:
                threading.Thread(target=connection.listen, daemon=True).start()
        return self.connections[address, listens]

    def owner(self, key, *, listens=False):
        tag, brace, _ = key.partition("{")[2].partition("}")
        slot = binascii.crc_hqx((tag if tag and brace else key).encode(), 0) % 16384
        return self.node(next(tuple(it[2][:2]) for it in self.ranges if it[0] <= slot <= it[1]), listens=listens)

    def close(self, **_):
        for connection in self.connections.values():
            with contextlib.suppress(OSError):
                connection.socket.shutdown(socket.SHUT_RDWR)

    def command(self, key, args, **_):
        return self.owner(key or "").ask(*args)

    call = command

    def pipeline(self, commands, **_):
        return [self.command(args[1], args) for args in commands]

    def transaction(self, key, commands, **_):
        return [self.command(key, args) for args in [["MULTI"], *commands, ["EXEC"]]][-1]

    def script(self, script, key, arg, **_):
        return self.command(key, ["EVAL", script, 1, key, arg])

    def blpop(self, key, seconds, **_):
        return self.command(key, ["BLPOP", key, seconds])

    def scan(self, match, **_):
        return [key for it in self.ranges for key in self.node(tuple(it[2][:2])).ask("KEYS", match)]

    def mget(self, keys, **_):
        return self.pipeline([["GET", key] for key in keys])

    def watch(self, key, pause_ms, commands, **_):
        value = self.pipeline([["WATCH", key], ["GET", key]])[1]
        time.sleep(pause_ms / 1000)
        replies = self.transaction(key, commands) if commands else None
        self.command(key, ["UNWATCH"])
        return [value, replies]

    def subscribe(self, op, channel, **_):
        self.owner(channel, listens=True).send(op, channel)

    ssubscribe = psubscribe = unsubscribe = sunsubscribe = subscribe


_write(
    client="released",
    version="0.3",
    workloads=WORKLOADS.split(),
    options="none",
    concurrent=False,
    resends=False,
    advice={"recovers": "fetch the map again"},
)
client = _Client()
for request in map(json.loads, sys.stdin):
    try:
        result = getattr(client, request["op"])(**request)
        _write(id=request["id"], **(result if isinstance(result, dict) else {"result": result}))
    except OSError as error:
        _write(id=request["id"], error=f"ConnectionError: {error}")
