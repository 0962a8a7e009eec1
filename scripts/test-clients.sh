#!/usr/bin/env bash
# Runs the client suite with redis-py and ioredis. Any failure that their files in crates/client-suite/tests/expected do
# not list fails this script. Further words go to `rcsim test-client`.
#
# RCSIM names the binary (default: that of `cargo build --release`).
set -euo pipefail
cd "$(dirname "$0")/.."

rcsim=${RCSIM:-$PWD/target/release/rcsim}
expected=$PWD/crates/client-suite/tests/expected
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
cd "$place"

python3 -m venv python
python/bin/pip install --quiet --disable-pip-version-check redis==8.2.1
"$rcsim" test-client --print-adapter redis-py >adapter.py
"$rcsim" test-client --expect "$expected/redis-py.txt" "$@" -- python/bin/python adapter.py

npm install --no-audit --no-fund --loglevel error --prefix . ioredis@6.2.0
"$rcsim" test-client --print-adapter ioredis >adapter.mjs
"$rcsim" test-client --expect "$expected/ioredis.txt" "$@" -- node adapter.mjs
