#!/usr/bin/env bash
# Checks that tests outlive an outage with each runner's default timeout, and that TypeScript runs.
#
# test-recovery.sh DIR PYTHON    DIR is a node_modules with ioredis, Jest, Mocha, tsx and Vitest;
#                                PYTHON has pytest and pytest-timeout
#
# RCSIM names the binary (default: that of `cargo build --release`).
set -euo pipefail
modules=$(realpath "$1")
python=$(realpath --no-symlinks "$2")
cd "$(dirname "$0")/.."

RCSIM=${RCSIM:-$PWD/target/release/rcsim}
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
cp tests/data/shop.py "$place"
cd "$place"
ln -s "$modules" node_modules
echo '{}' >package.json

# search STATUS PATTERN ARGUMENTS...: the report must have a line with the pattern.
search() {
  local status=0
  "$RCSIM" test --standalone "${@:3}" >report 2>&1 || status=$?
  if [[ $status != "$1" ]] || ! grep --quiet "$2" report; then
    cat report
    echo "rcsim test ${*:3}: exit code $status; expected $1 and \"$2\"" >&2
    exit 1
  fi
}

cat >service.test.js <<'END'
const assert = require("node:assert");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const retryStrategy = (times) => (process.env.STOPS && times > 20 ? null : 100);
const redis = new Redis({ maxRetriesPerRequest: 1, retryStrategy }).on("error", () => {});
(globalThis.afterAll ?? after)(() => redis.disconnect());

it("serves a caller who tries again", async () => {
  for (let attempt = 0; attempt < 25; attempt++) {
    if (await redis.exists("page").then(() => true, () => false)) return;
    await sleep(1000);
  }
  assert.fail("it stays down");
});
END
for runner in jest mocha; do
  search 0 "^timeouts: each test and hook gets 38s more" -- "node_modules/.bin/$runner" service.test.js
  STOPS=1 search 5 "^review: .*it stays down" --env STOPS -- "node_modules/.bin/$runner" service.test.js
done

# This job was green with rcsim 0.6, whose timeouts it keeps.
cat >known.txt <<'END'
# Findings of `rcsim test` that do not fail it. A * at the end of a line stands for any text.
gave up*
depends on timing*
END
search 0 "^verdict: passed.*a test ended before the fault did" --expect known.txt -- node_modules/.bin/mocha service.test.js

cat >test_page.py <<'END'
import shop

shop.NODES *= 3

def test_page():
    shop.ask("EXISTS", "page")
END
search 0 "^timeouts: " -- "$python" -m pytest --timeout 2 test_page.py
search 5 "^cut short" -- "$python" -I -m pytest --timeout 2 test_page.py

# The failed test skips its last line.
cat >open.cjs <<'END'
it("stores a page", async () => {
  const redis = new (require("ioredis"))().on("error", () => {});
  await redis.set("page", "1");
  redis.disconnect();
});
END
search 5 "^review: it does not exit after a failed test" -- node_modules/.bin/mocha open.cjs

# Vite bundles this configuration with a plugin. Vitest keeps its timeout of 5 s.
echo 'export const include: string[] = ["service.test.js"];' >files.ts
echo 'import { include } from "./files"; export default { test: { globals: true, include } };' >vitest.config.mts
search 5 "^cut short by a timeout" -- node_modules/.bin/vitest run

cat >counter.mts <<'END'
import { Redis } from "ioredis";

const redis = new Redis().on("error", () => {});
const visits: number = await redis.incr("visits").finally(() => redis.disconnect());
if (visits > 1) throw new Error("counted twice");
END
search 1 "^wrong result: Error: counted twice (counter.mts:5)" --shard 1/99 -- node_modules/.bin/tsx counter.mts

build='require("esbuild").buildSync({ entryPoints: ["files.ts"], outfile: "built.js" })'
search 2 "esbuild cannot write files" -- node --eval "$build"
[[ ! -e built.js ]]

# The key shows whether this run has compiled the test.
cat >compiler.js <<'END'
exports.process = (code) => {
  require("node:fs").writeFileSync("compiled", "");
  return { code };
};
END
cat >cache.test.js <<'END'
it("reads", async () => {
  const redis = new (require("ioredis"))().on("error", () => {});
  await redis.get(require("node:fs").existsSync("compiled") ? "cold" : "warm");
  redis.disconnect();
});
END
search 0 "^GET warm " --shard 1/99 -- node_modules/.bin/jest --transform '{"test.js$": "./compiler.js"}' cache.test.js
