"""The fixture `redis_cluster`: a new simulated cluster for each test that wants one."""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

import pytest

from .cluster import Cluster, scenario_values
from .errors import Error

# The cluster that a test uses, for the report of its failure.
_USED = pytest.StashKey[Cluster]()

_MARKER = (
    "redis_cluster(scenario=None, *, masters, replicas, version, settings, set, seed, speed, date, port): "
    "this test needs a cluster of its own; the arguments are those of rcsim.Cluster"
)


def pytest_addoption(parser: pytest.Parser) -> None:
    """Adds the options; each is also a key of the configuration file (`--rcsim-seed`, `rcsim_seed`)."""
    group = parser.getgroup("rcsim", "simulated Redis clusters")
    texts = {
        "scenario": "file or name of the scenario of the fixture redis_cluster",
        "seed": "seed of the fixture redis_cluster",
        "speed": "virtual seconds for each real one; 0: only while a client waits",
        "date": "clock of the nodes: real, fixed, or machine to let keys expire by this machine's clock",
    }
    for name, text in texts.items():
        group.addoption(f"--rcsim-{name}", metavar=name.upper(), help=text)
        parser.addini(f"rcsim_{name}", text)
    text = "value of the scenario, such as cluster.masters=5"
    group.addoption("--rcsim-set", metavar="PATH=VALUE", action="append", default=[], help=f"{text}; repeatable")
    parser.addini("rcsim_set", f"{text}; each in a line", type="linelist", default=[])


def pytest_configure(config: pytest.Config) -> None:
    """Makes the marker known."""
    config.addinivalue_line("markers", _MARKER)


@pytest.fixture(scope="session")
def redis_cluster_session(pytestconfig: pytest.Config) -> Iterator[Cluster]:
    """The cluster behind `redis_cluster`, for fixtures that need its ports before the first test."""
    with Cluster(**_options(pytestconfig)) as cluster:
        yield cluster


@pytest.fixture
def redis_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new simulated cluster: `redis_cluster.host`, `redis_cluster.port`, `redis_cluster.crash("n1")`."""
    marker = request.node.get_closest_marker("redis_cluster")
    if marker is None:
        cluster: Cluster = request.getfixturevalue("redis_cluster_session")
        cluster.reset()
        request.node.stash[_USED] = cluster
        yield cluster
        # The next reset would blame another test.
        cluster._issue_warnings()
        return
    with Cluster(**_marked(marker, _options(request.config))) as cluster:
        request.node.stash[_USED] = cluster
        yield cluster
        # It is closed now, and cannot be asked.
        del request.node.stash[_USED]


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Adds to the report of a failure what has happened in the cluster."""
    outcome = yield
    report: pytest.TestReport = outcome.get_result()
    cluster = item.stash.get(_USED, None)
    if cluster is not None and report.failed:
        try:
            story = cluster.story() or "nothing has happened"
            report.sections.append(("rcsim: the cluster since the start of the test", story))
        except Error as error:
            report.sections.append(("rcsim", str(error)))


def _options(config: pytest.Config) -> dict[str, Any]:
    """The arguments of the cluster from the command line, else from the configuration file."""
    options: dict[str, Any] = {}
    for name, read in (("scenario", str), ("seed", _whole), ("speed", _whole), ("date", str)):
        text = config.getoption(f"rcsim_{name}") or config.getini(f"rcsim_{name}")
        if text:
            options[name] = read(text)
    lines = [*config.getini("rcsim_set"), *config.getoption("rcsim_set")]
    for line in lines:
        if "=" not in line:
            raise pytest.UsageError(f'rcsim_set: "{line}" is not PATH=VALUE, such as cluster.masters=5')
    options["set"] = dict(line.split("=", 1) for line in lines)
    return options


def _marked(marker: pytest.Mark, options: dict[str, Any]) -> dict[str, Any]:
    """The arguments of the cluster of a marked test: what the marker says goes before the options."""
    arguments = dict(marker.kwargs)
    if marker.args:
        (arguments["scenario"],) = marker.args
    shape = {name: arguments.pop(name, None) for name in ("masters", "replicas", "version", "settings", "set")}
    return {**options, **arguments, "set": {**options["set"], **scenario_values(**shape)}}


def _whole(text: str) -> int:
    try:
        return int(text, 0)
    except ValueError:
        raise pytest.UsageError(f'rcsim: "{text}" is not a whole number') from None
