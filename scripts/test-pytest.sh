#!/usr/bin/env bash
# Searches a small suite with pytest, and checks what rcsim's reporter does there.
#
# test-pytest.sh PYTHON    PYTHON has any version of pytest
#
# RCSIM names the binary (default: that of `cargo build --release`).
set -euo pipefail
python=$(realpath --no-symlinks "$1")
cd "$(dirname "$0")/.."

RCSIM=${RCSIM:-$PWD/target/release/rcsim}
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
mkdir "$place/lib" "$place/test"
cp tests/data/shop.py "$place/lib"
cd "$place"

cat >test/test_cart.py <<'END'
import os
import pytest
from shop import ask

@pytest.fixture
def checked_later():
    yield
    assert int(ask("GET", "{b}later")) == 1, "counted twice"

@pytest.mark.xfail
def test_known_bug():
    assert False

class TestCart:
    @pytest.mark.parametrize("name", ["a::b"])
    def test_counts(self, name, request):
        if os.environ.get("IN_TEARDOWN"):
            request.getfixturevalue("checked_later")
            ask("INCR", "{b}later")
        else:
            assert int(ask("INCR", "{b}now")) == 1, "counted twice"

@pytest.mark.parametrize("key", ["{b}apples", "{b}pears", "{b}plums"])
def test_more(key):
    ask("INCR", key)
END
printf '[pytest]\npythonpath = lib\nfilterwarnings = error::pytest.PytestWarning\n' >pytest.ini

# search COMMAND...: loses the reply of the first INCR.
search() {
  local status=0
  "$RCSIM" test --shard 1/999 -- "$@" >report 2>errors || status=$?
  if [[ $status != 1 ]]; then
    cat report errors
    echo "rcsim test -- $*: exit code $status; expected 1" >&2
    exit 1
  fi
}

# has PATTERN...: the last report must have a line for each.
has() {
  for pattern; do
    if ! grep --quiet "$pattern" report; then
      cat report errors
      echo "the report has no line with: $pattern" >&2
      exit 1
    fi
  done
}

# With these options, the output has neither a name nor a message.
quiet="-qq --tb=no --no-summary"
search sh -c "PYTHONPATH=/own '$python' -m pytest $quiet"
has "^wrong result: AssertionError: counted twice: assert 2 == 1 (test_cart.py:21)$" \
  "^  in test/test_cart.py > TestCart.test_counts\[a::b], when" "what follows the test with the fault"

search sh -c "IN_TEARDOWN=1 '$python' -m pytest $quiet"
has "^wrong result: AssertionError: counted twice: assert 2 == 1 (test_cart.py:8)$"

(cd test && search "$(dirname "$python")/pytest" -qq --tb=no --no-summary && mv report ..)
has "^  in test_cart.py > TestCart.test_counts\[a::b], when"

# Where the reporter is not loaded, the printed text gives the same name.
for command in "'$python' -I -m pytest" "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 '$python' -m pytest"; do
  search sh -c "$command"
  has "^wrong result: AssertionError: counted twice (test_cart.py:21)$" "^  in test/test_cart.py > TestCart.test_counts\[a::b], when"
done
