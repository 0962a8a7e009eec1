"""Small applications for a server without cluster mode. The first argument names one; the others are its ports."""

import socket
import sys
import time


class Client:
    """Sends a command again after a broken connection, as most clients do."""

    def __init__(self, port, database=0):
        self.port = int(port)
        self.database = database
        self.file = None

    def ask(self, *words):
        for _ in range(200):
            try:
                if not self.file:
                    self.file = socket.create_connection(("localhost", self.port)).makefile("rwb")
                    if self.database:
                        self.exchange(("SELECT", self.database))
                return self.exchange(words)
            except OSError:
                self.file = None
                time.sleep(0.1)
        raise ConnectionError("no server")

    def exchange(self, words):
        parts = "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)
        self.file.write(f"*{len(words)}\r\n{parts}".encode())
        self.file.flush()
        line = self.file.readline().decode().strip()
        if not line:
            raise ConnectionError("closed")
        if line[0] == "-":
            raise RuntimeError(line[1:])
        if line == "$-1":
            return None
        return self.file.readline().decode().strip() if line[0] == "$" else line[1:]


def counts(port):
    assert Client(port).ask("INCR", "views") == "1", "counted twice"


def stores(port):
    """The keys have different slots, and are in another database than the first."""
    client = Client(port, database=3)
    client.ask("MSET", "a", 1, "b", 2)
    assert client.ask("GET", "b") == "2", "forgotten"


def reads_by_script(port):
    """The script names one key, and reads another."""
    client = Client(port)
    client.ask("SET", "a", 1)
    assert client.ask("EVAL", "return redis.call('GET', 'a')", 1, "b") == "1", "forgotten"


def asks_for_slots(port):
    Client(port).ask("CLUSTER", "SLOTS")


def uses_both(single_port, node_port):
    """Both servers have a key of the same name, in the first shard of a cluster."""
    single = Client(single_port)
    node = Client(node_port)
    node.ask("SET", "b", "of the cluster")
    single.ask("SET", "b", "of the server")
    assert node.ask("GET", "b") == "of the cluster"
    assert single.ask("GET", "b") == "of the server"


globals()[sys.argv[1]](*sys.argv[2:])
