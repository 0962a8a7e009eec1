"""The command on Windows, wherever that differs from Linux. `rcsim` and `pwsh` must be on the PATH."""

from __future__ import annotations

import contextlib
import json
import re
import shutil
import socket
import subprocess
import sys
import urllib.request
from pathlib import Path

import pytest

SHOP = Path(__file__).parents[1] / "data" / "shop.py"


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = tmp_path / "Zo\u00eb's work"
    folder.mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("COLUMNS", "60")
    Path("my.json").write_text('{ "name": "mine",\n"until": "100ms" }\n', encoding="utf-8-sig")


def run(*words: str, code: int = 0) -> str:
    ended = subprocess.run(words, input=b"", capture_output=True, check=False)
    assert ended.returncode == code, (ended.stdout + ended.stderr).decode(errors="replace")
    return (ended.stderr if code == 2 else ended.stdout).decode()


def rcsim(line: str, *words: str, code: int = 0) -> str:
    return run("rcsim", *line.split(), *words, code=code)


def paste(line: str, code: int = 0) -> str:
    return run("pwsh", "-NoProfile", "-Command", f"{line}; exit $LASTEXITCODE", code=code)


@pytest.mark.parametrize(
    ("script", "reply"),
    [
        ("return string.format('%d %x', 1794915205754, 2^40)", "1794915205754 10000000000"),
        ("return tonumber('10000000000', 16)", "1099511627776"),
        ("return 0x10000000000 .. ' ' .. 1e20 .. ' ' .. 1/0 .. ' ' .. 10^13", "1099511627776 1e+20 inf 10000000000000"),
        ("return select(2, pcall(function() return ('%d'):format({}) end))", "1: bad argument #1 to 'format'"),
        ("for i = 1, 3e5 do pcall(error) end return 'on its own stack'", "on its own stack"),
        ("local t = {} t[1] = t return t", "reached lua stack limit"),
    ],
)
def test_lua_answers_as_on_linux(script: str, reply: str) -> None:
    assert reply in rcsim("cli my.json -- -h n1 EVAL", script, "0")


def test_a_sweep_is_stored_and_resumed() -> None:
    rcsim(r"explore my.json --seeds 2 --jobs 1 --out out\sweep")
    rcsim(r"explore --resume out\sweep")
    assert len(Path("out/sweep/results.jsonl").read_text().splitlines()) == 2


def test_a_comparison_continues_after_half_a_line() -> None:
    line, results = "compare my.json --vary cluster.masters=3,4 --out runs.jsonl --seeds", Path("runs.jsonl")
    rcsim(line, "1")
    results.write_bytes(results.read_bytes() + b'{"vari')
    rcsim(line, "2")
    assert len([json.loads(line) for line in results.read_text().splitlines()]) == 1 + 4


def test_an_output_may_be_a_device_or_an_old_output_but_no_input() -> None:
    for _ in range(2):
        rcsim("run my.json --trace NUL --html page.html")
    assert "cannot write" in rcsim("run my.json --trace MY.JSON", code=2)
    assert sorted(file.name for file in Path().iterdir()) == ["my.json", "page.html"]


def test_the_script_of_doctor_has_the_line_ends_of_sh() -> None:
    script = rcsim("doctor --collect")
    assert script.startswith("#!")
    assert "\r" not in script


def test_a_printed_command_repeats_its_run_in_powershell() -> None:
    changes = ['name="it\'s $a `b` & c"', "name=\u201cx\u201d $y"]
    report = rcsim("run", str(Path("my.json").resolve()), *(f"--set={change}" for change in changes))
    command = report.splitlines()[-1]
    assert command.startswith("rcsim run ")
    assert paste(command).splitlines()[-1] == command


def test_a_compose_project_may_have_backslashes() -> None:
    Path("app/conf").mkdir(parents=True)
    Path("app/conf/r.conf").write_text("cluster-enabled yes\ncluster-node-timeout 4321\n")
    node = {"image": "redis:7.0", "command": "redis-server /r.conf", "volumes": [r".\conf\r.conf:/r.conf"]}
    Path("app/compose.yaml").write_text(json.dumps({"services": dict.fromkeys("abc", node)}))
    Path("app/compose.override.yaml").write_text(json.dumps({"services": {"fourth": node}}))
    for files in [r"app\compose.yaml", r"app\compose.yaml -f app\compose.override.yaml"]:
        plan = rcsim(f"plan {files}")
        assert "4321" in plan
        assert "fourth" in plan


def test_the_lab_serves_its_page_and_simulates() -> None:
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with subprocess.Popen(["rcsim", "lab", "my.json", "--port", "0"], stdout=subprocess.PIPE, text=True) as lab:
        try:
            url = next(found[0] for line in lab.stdout if (found := re.search(r"http://127\.0\.0\.1:\d+/", line)))
            assert b"<html" in browser.open(url).read()
            question = json.dumps({"ask": "run", "scenario": {"name": "x", "until": "100ms"}}).encode()
            request = urllib.request.Request(f"{url}ask", question, {"Content-Type": "application/json"})
            assert b"fingerprint" in browser.open(request).read()
        finally:
            lab.kill()


def test_virtual_time_is_refused_with_the_alternative() -> None:
    assert "--real-time" in rcsim("test -- cargo test", code=2)


def test_real_time_finds_a_bug_behind_a_batch_file_and_repeats_it() -> None:
    Path("shop.py").write_text(SHOP.read_text().replace("settimeout(1)", "settimeout(None)"))
    Path("till.cmd").write_text(f'@"{sys.executable}" -S shop.py %*\n@exit /b %errorlevel%\n')
    for option in ["--out", "--resume"]:
        report = rcsim(rf"test --real-time --shard 1/99 {option} out --format json -- .\till counts", code=1)
    [finding] = json.loads(report)["findings"]
    assert finding["id"] == "wrong result: AssertionError: counted twice (INCR b)"
    assert "counted twice" in paste(finding["command"], code=1)


def test_real_time_ends_the_processes_that_a_command_leaves() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        child = f"import socket; s = socket.create_connection({listener.getsockname()}); print(flush=True); s.recv(1)"
        parent = "import subprocess as s, sys; s.Popen(sys.argv[1:], stdout=s.PIPE).stdout.readline()"
        shutil.copy(SHOP.with_name("lost-reply.json"), ".")
        rcsim("test --real-time lost-reply.json --", sys.executable, "-c", parent, sys.executable, "-c", child, code=5)
        with listener.accept()[0] as connection, contextlib.suppress(ConnectionError):
            connection.settimeout(60)
            assert connection.recv(1) == b""
