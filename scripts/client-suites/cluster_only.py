"""A pytest plugin for the suite of valkey-glide: keeps the tests that use a cluster."""

from __future__ import annotations

import pytest


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Drops every test whose parameter `cluster_mode` is missing or false."""
    items[:] = [item for item in items if hasattr(item, "callspec") and item.callspec.params.get("cluster_mode")]
