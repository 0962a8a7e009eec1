#!/usr/bin/env bash
# Builds the npm package, and tries it as its users do: installed from the packed file into an empty project, with each
# runner and real clients. The package is then in target/npm.
#
# RCSIM_PROFILE names the Cargo profile (default: dist). RCSIM_BINARY names a binary to pack instead of building one.
set -euo pipefail
cd "$(dirname "$0")/.."

export RCSIM_PROFILE=${RCSIM_PROFILE:-dist}
export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error

packed=$PWD/target/npm
rm -rf "$packed"
mkdir -p "$packed"
(
  cd packages/npm
  npm ci
  npm run check
  npm pack --pack-destination "$packed"
)
# The tests must find the binary in the package.
unset RCSIM_BINARY

# The package and the lab's page lint their own folders. These are all other JavaScript files of the repository.
git ls-files -z --cached --others --exclude-standard '*.'{js,mjs,cjs,ts,mts,cts} ':!packages/npm' ':!crates/tools/lab/page' |
  xargs -0 packages/npm/node_modules/.bin/eslint --config packages/npm/eslint.config.mjs --max-warnings 0

project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
cp -r packages/npm/tests packages/npm/user-project/package{,-lock}.json "$project"
cp tests/compatibility/npm-package*.test.mts "$project/tests"
cp -r crates/client-suite/adapters crates/tools/app-test/src/suite/reporter.cjs \
  crates/real/processes/src/linux/kernel/user_program/esbuild.cjs "$project"
cd "$project"
npm ci
npm install --no-save "$packed"/rcsim-*.tgz

npx tsc --allowJs --checkJs --strict --noEmit --skipLibCheck --types node --module nodenext --target es2025 \
  adapters/*.mjs reporter.cjs esbuild.cjs
npx tsc -p tests --noEmit false --outDir compiled
# The tests of the guides wait out their faults in real time, so they run beside the others.
node --test --test-concurrency=4 tests/node/*.test.mjs compiled/npm-package*.test.mjs
# Their default of 5 s for a test is too short on a busy machine. Jest applies its limit to hooks too.
jest=(npx jest --testTimeout=120000)
vitest=(npx vitest run --testTimeout=120000 --hookTimeout=120000)
"${jest[@]}" tests/jest
"${vitest[@]}" tests/vitest

# A test that fails tells the story of its cluster.
fails_with_story() {
  local output
  if output=$("$@" 2>&1) || ! grep -q 'n4 .*becomes master' <<<"$output"; then
    printf '%s\nthis should have failed with the story of the cluster: %s\n' "$output" "$*"
    exit 1
  fi
}
fails_with_story node --test tests/failing/node/failover.test.mjs
fails_with_story "${jest[@]}" tests/failing/jest
fails_with_story "${vitest[@]}" tests/failing/vitest
