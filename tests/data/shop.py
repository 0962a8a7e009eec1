"""Small applications with a cluster client of their own. The argument names one."""

import os
import socket
import sys
import time

NODES = os.environ["RCSIM_NODES"].split(",")
# Some applications fail after any retry, which stands for a bug in their handling of errors.
RETRIES = []


def ask(*words, tries=200):
    """Sends a command with a reply of one word. It follows redirections, and retries after any other trouble."""
    node, prefix = NODES[0], ""
    for attempt in range(tries):
        try:
            with socket.socket() as connection:
                connection.settimeout(1)
                connection.connect((node.split(":")[0].encode(), int(node.split(":")[1])))
                if "login" in sys.argv:
                    connection.sendall(b'AUTH "it\'s me"\r\n')
                    connection.recv(999)
                connection.sendall(f"{prefix}{' '.join(words)}\r\n".encode())
                reply = connection.recv(999).decode().split()[bool(prefix) :]
            if not reply:
                raise ConnectionError("connection closed")
            if reply[0] in ("-MOVED", "-ASK"):
                node, prefix = reply[2], "ASKING\r\n" * (reply[0] == "-ASK")
                continue
            if reply[0] == "-NOSCRIPT" or not reply[0].startswith("-"):
                return None if reply == ["$-1"] else reply[-1].lstrip("+:")
        except OSError:
            if tries < 9:
                raise
        node, prefix = NODES[1 + attempt % 2], ""
        RETRIES.append(attempt)
        time.sleep(0.2)
    raise ConnectionError("too many redirections")


def counts():
    ask("SET", "{b}:start", "1") if "more" in sys.argv else None
    assert ask("INCR", "b") == "1" or "lenient" in sys.argv, "counted twice"


def sets():
    ask("SET", "b", "1")
    assert ask("GET", "b") == "1", "the value is gone"


def sends_a_code():
    """The TTL is shorter than the back-off."""
    key = {"binary": r'"{b}\xff\'"', "long": "{b}" + "x" * 300}.get(sys.argv[2], "b")
    ask("SET", key, "1", "PX", "150")
    code = ask("GET", key)
    assert not RETRIES if "ignoring" in sys.argv else code == "1", "no code"


def locks():
    """The script also sets a TTL that no pause outlasts."""
    script = "redis.call('SET',KEYS[2],1,'EX',9999)return(redis.call('SET',KEYS[1],ARGV[1],'NX','EX',9))"
    ask("DEL", "b")
    holders = [name for name in "AB" if ask("EVAL", f'"{script}"', "2", "b", "{b}:last", name)]
    ask("SADD", "{b}:holders", "none", *holders)
    ask("DEL", "b")
    assert len(holders) <= 1, "two holders"


def limits_by_clock():
    """The window is in the key, so a longer TTL changes nothing."""
    start, counts = time.time(), []
    for visit in "12":
        key = f"{{b}}:{int((time.time() - start) * 2)}"
        ask("INCR", key) if "counting" in sys.argv else ask("SADD", key, visit)
        ask("PEXPIRE", key, "500")
        counts.append(ask("GET" if "counting" in sys.argv else "SCARD", key))
    assert counts == ["1", "2"], "wrong count"


def locks_in_two_steps():
    while ask("SETNX", "b", "1") != "1":
        time.sleep(5)
    ask("DEL", "b")


def migrates_slowly():
    ask("DBSIZE")
    time.sleep(int(sys.argv[2]))
    moves()


def updates_a_session():
    ask("HSET", "b", "user", "1")
    ask("EXPIRE", "b", "30")
    ask("SET", "{b}:token", "1", "EX", "20")
    if ask("EXISTS", "b") == "1":
        ask("HINCRBY", "b", "pages", "1")
    assert ask("TTL", "b") != "-1", "the session lasts for ever"


def hides_its_ttl():
    """The TTL is shorter than the back-off, and no arguments show it."""
    how = sys.argv[2]
    if how == "script":
        ask("EVAL", "\"return(redis.call('SET','b',1,'PX',150))\"", "1", "{b}:declared")
    elif how == "refused":
        ask("SET", "b", "1", "NX", "PX", "150")
        ask("SET", "b", "2", "NX", "PX", "99000")
    else:
        ask("HSET", "b", "first", "1", "second", "1")
        for field in ("first", "second"):
            ask("HPEXPIRE", "b", "150", "FIELDS", "1", field)
    value = ask("HGET", "b", "second") if how == "fields" else ask("GET", "b")
    assert value == "1", "no value"


def logs_out():
    ask("SET", "{b}:1", "1", "PX", "900")
    ask("SET", "{b}:2", "1", "PX", "900")
    ask("DEL", "{b}:1")
    assert ask("KEYS", "*") == "{b}:2", "the other session is gone"


def waits():
    link = socket.create_connection((b"n1", 6379))
    for command in ("SET b 1", f"WAIT {sys.argv[2]} 3000"):
        link.sendall(f"{command}\r\n".encode())
        link.recv(999)


def gives_up():
    ask("GET", "b", tries=3)


def swallows():
    try:
        value = ask("SET", "b", "1", tries=3)
    except OSError as error:
        value = print("ignored:", repr(error))
    assert value, "nothing was saved"


def waits_for_a_worker():
    import _thread

    done = []

    def work():
        try:
            done.append(ask("SET", "b", "1"))
            if "fragile" in sys.argv:
                socket.create_connection((b"n1", 6379)).close()
                done.append(ask("GET", "b", tries=3))
        except OSError:
            pass

    _thread.start_new_thread(work, ())
    time.sleep(30 if "fragile" in sys.argv else 0.7)
    assert len(done) > ("fragile" in sys.argv), "not yet"


def never_recovers():
    while True:
        try:
            return ask("GET", "b", tries=3)
        except OSError:
            time.sleep(10)


def is_impatient():
    start = time.time()
    ask("GET", "b")
    assert time.time() < start + 1, "timed out" if "loudly" in sys.argv else "too slow"


def two_tests():
    import unittest

    class Tests(unittest.TestCase):
        def test_a(self):
            Tests.has_read = not gives_up()

        def test_b(self):
            assert hasattr(Tests, "has_read"), "nothing was read"

    sys.exit(not unittest.TextTestRunner().run(unittest.TestLoader().loadTestsFromTestCase(Tests)).wasSuccessful())


def queues():
    """Three tests have one cause, and the last has its own."""
    import unittest

    def queue(key):
        assert ask("RPUSH", key, "1") == "1", "queued twice"

    tests = {f"test_{name}": lambda _, name=name: queue("{b}" + name) for name in ("fig", "kiwi", "lime")}
    tests["test_visits"] = lambda _: counts()
    suite = unittest.TestLoader().loadTestsFromTestCase(type("Shop", (unittest.TestCase,), tests))
    sys.exit(not unittest.TextTestRunner().run(suite).wasSuccessful())


def races():
    """Half of all seeds fail it, and a retry turns that around. With `buggy`, a retry always fails the same check."""
    is_lucky = os.urandom(1)[0] % 2 == 0
    ask("GET", "b")
    is_in_order = is_lucky != bool(RETRIES) and not (RETRIES and "buggy" in sys.argv)
    assert is_in_order, "out of order"


def logs_its_token():
    """After a retry it sends a UDP packet, which is not simulated, so rcsim quotes its output in an error."""
    print("connecting with", os.environ["TOKEN"], flush=True)
    ask("INCR", "b")
    if RETRIES or "at-once" in sys.argv:
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(b"retried", ("127.0.0.1", 9))


def fails_with_its_token():
    token = os.environ["TOKEN"]
    ask("GET", "{b}" + token)
    assert ask("INCR", "b") == "1", f"refused {token}"


def waits_after_a_retry():
    ask("INCR", "b")
    time.sleep(600 if RETRIES else 0)


def caches():
    ask("SET", "b", "1", "PX", "900")
    assert ask("GET", "b") == "1", "not cached"


def moves():
    if not ask("GET", "{b}:taken"):
        ask("SET", "{b}:taken", "1")
        ask("SET", "{b}:done", "1")
    assert ask("GET", "{b}:done"), "the job is half done"


def listens():
    def connect(command):
        connection = socket.create_connection((b"n3", 6379), timeout=1)
        connection.sendall(command)
        connection.recv(999)
        return connection

    connection = connect(b"SUBSCRIBE news\r\n")
    time.sleep(0.1)
    ask("PUBLISH", "news", "hello")
    try:
        heard = connection.recv(999)
    except ConnectionError:
        connect(b"SUBSCRIBE news\r\n")
        heard = b""
    assert b"hello" in heard, "no news"


def link_to(host):
    return socket.create_connection((host.encode(), 6379))


def ask_on(link, command):
    """Sends a command on one connection, without redirections, retries or a timeout."""
    link.sendall(f"{command}\r\n".encode())
    reply = link.recv(999).decode()
    if not reply or reply.startswith("-"):
        raise ConnectionError(reply.strip())
    return reply.split()[-1]


def stays_on_one_node():
    ask_on(link_to("n1"), "SET b 1")


def expires_in_two_steps():
    if ask("INCR", "b") == "1" or "always" in sys.argv:
        ask("EXPIRE", "b", "9999")


def beats():
    """No check notices if the heartbeat stops."""
    import _thread

    def work():
        link = None
        while True:
            try:
                link = link or link_to("n1")
                ask_on(link, "SET b 1")
            except OSError as error:
                if "fragile" in sys.argv and not str(error).startswith(("-MOVED", "-ASK")):
                    return
                link = None
                ask("SET", "b", "1")
            time.sleep(5)

    with link_to("n2"):
        _thread.start_new_thread(work, ())
        time.sleep(22)


def remembers_addresses():
    if "numbers" in sys.argv:
        NODES[:] = [socket.gethostbyname(node.split(":")[0].encode()) + ":6379" for node in NODES]
    ask("GET", "b", tries=12)


def reads_a_replica():
    ask("SET", "b", "1")
    time.sleep(0.1)
    link = link_to("n4")
    ask_on(link, "READONLY")
    assert ask_on(link, "GET b") == "1", "stale"


if __name__ == "__main__":
    globals()[sys.argv[1]]()
