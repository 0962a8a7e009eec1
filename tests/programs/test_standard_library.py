"""What ordinary Python programs ask of the kernel. It passes on Linux, and must pass in a simulation."""

import asyncio
import ctypes.util
import getpass
import http.server
import mmap
import multiprocessing
import os
import platform
import shutil
import signal
import socket
import sqlite3
import threading
import time
import urllib.request
import uuid
from pathlib import Path

import pytest


def test_files(tmp_path: Path) -> None:
    copy = shutil.copy2(__file__, tmp_path / "copy")
    (tmp_path / "link").symlink_to("copy")
    assert (tmp_path / "link").resolve().stat().st_mtime == os.stat(__file__).st_mtime
    with open(copy, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as memory:
        assert memory[:] == file.read()
    with sqlite3.connect(tmp_path / "data") as database:
        database.execute("create table numbers as select 1")
        assert database.execute("select * from numbers").fetchall() == [(1,)]
    shutil.rmtree(tmp_path)
    assert not tmp_path.exists()


def test_facts_about_the_machine() -> None:
    assert all([getpass.getuser(), platform.platform(), uuid.uuid1(), os.cpu_count(), socket.gethostname()])
    assert ctypes.util.find_library("missing") is None


def test_a_server_in_a_thread() -> None:
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), http.server.SimpleHTTPRequestHandler) as server:
        threading.Thread(target=server.handle_request).start()
        with urllib.request.urlopen(f"http://127.0.0.1:{server.server_port}/") as reply:
            assert b"Directory listing" in reply.read()


def test_an_alarm_interrupts_a_lock() -> None:
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.alarm(1)
    with pytest.raises(KeyboardInterrupt):
        threading.Event().wait()


def test_forked_workers() -> None:
    with multiprocessing.get_context("fork").Pool(2) as pool:
        assert pool.map(abs, [-1, -2, -3]) == [1, 2, 3]


def test_tasks_wait_for_threads() -> None:
    async def main() -> list[int]:
        return await asyncio.gather(*(asyncio.to_thread(abs, -number) for number in range(50)))

    assert asyncio.run(main()) == list(range(50))


def test_a_loop_that_watches_the_clock_ends() -> None:
    start = time.monotonic()
    while time.monotonic() < start + 0.01:
        pass
    assert time.monotonic() < time.monotonic()
