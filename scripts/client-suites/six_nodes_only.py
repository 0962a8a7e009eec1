"""A pytest plugin for the suite of coredis: keeps the tests that use its plain cluster of six nodes."""

from __future__ import annotations

import pytest

CLUSTER_FIXTURES = {"redis_cluster", "redis_cluster_cached", "redis_cluster_raw", "redis_cluster_server"}


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Drops the tests of standalone servers, and of clusters with TLS, with a password or without replicas."""
    items[:] = [item for item in items if list_fixtures(item) & CLUSTER_FIXTURES]


def list_fixtures(item: pytest.Item) -> set[str]:
    """The names of the test's fixtures, including the lazy fixtures among its parameters."""
    parameters = item.callspec.params.values() if hasattr(item, "callspec") else []
    return {*getattr(item, "fixturenames", []), *(str(getattr(value, "name", "")) for value in parameters)}
