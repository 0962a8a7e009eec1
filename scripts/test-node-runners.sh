#!/usr/bin/env bash
# Searches a small suite with Jest and with Mocha, and checks what rcsim's reporter does there.
#
# test-node-runners.sh DIR    DIR is a node_modules with ioredis and any versions of the two
#
# RCSIM names the binary (default: that of `cargo build --release`).
set -euo pipefail
modules=$(realpath "$1")
cd "$(dirname "$0")/.."

root=$PWD
RCSIM=${RCSIM:-$root/target/release/rcsim}
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
cd "$place"
ln -s "$modules" node_modules
mkdir test
for name in apples pears; do cp "$root/tests/programs/counter.spec.cjs" "test/$name.spec.js"; done

# Both runners have a reporter and a set-up of the user's own, without which the command fails.
cat >package.json <<'END'
{
  "scripts": { "jest": "NODE_OPTIONS=--no-warnings jest", "mocha": "NODE_OPTIONS=--no-warnings mocha" },
  "jest": { "reporters": ["<rootDir>/reporter.js"], "testEnvironment": "<rootDir>/environment.js" },
  "mocha": { "reporter": "dot", "require": "./hooks.js" }
}
END
cat >reporter.js <<'END'
module.exports = class {
  onRunComplete() {}
  getLastError() { return process.sawTest ? undefined : new Error("the environment got no event"); }
};
END
cat >environment.js <<'END'
module.exports = class extends require("jest-environment-node").TestEnvironment {
  handleTestEvent(event) { process.sawTest ||= event.name === "test_done" && Boolean(this.global); }
};
END
echo 'exports.mochaHooks = { beforeEach() { if (process.env.RETRY) this.currentTest.retries(1); } };' >hooks.js
echo 'jest.retryTimes(1);' >retry.js

# search STATUS ARGUMENTS...: loses the reply of the first INCR.
search() {
  local status=0
  "$RCSIM" test --shard 1/99 "${@:2}" >report 2>errors || status=$?
  if [[ $status != "$1" ]]; then
    cat report errors
    echo "rcsim test ${*:2}: exit code $status; expected $1" >&2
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

for runner in jest mocha; do
  # The test after the failed one would fail too, and Mocha's second file would keep its client open.
  search 1 -- npm run "$runner"
  has "^wrong result: .*counted twice.*: Expected: 1, Received: 2 ([a-z]*.spec.js:[0-9]*)$" \
    "^  in test/[a-z]*.spec.js > a counter . counts once, when the reply is lost" "what follows the test with the fault"

  FLAW=stays-busy search 1 --env FLAW -- "node_modules/.bin/$runner"
  has "^never recovers"
done

# A test that passes at its second attempt stops nothing.
search 0 --fail-on wrong -- node_modules/.bin/jest --setupFilesAfterEnv ./retry.js
has "^INCR [a-z]*.spec.js  *review"
RETRY=1 search 0 --fail-on wrong --env RETRY -- node_modules/.bin/mocha
has "^INCR [a-z]*.spec.js  *review"
