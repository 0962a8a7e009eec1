#!/usr/bin/env bash
# Runs Python and Node.js programs inside the simulation, including the guide's queue before and after its repair.
# With `--measure`, it then compares them with real servers; further words go to measure-programs.py.
#
# RCSIM names the binary (default: that of `cargo build --release`).
set -euo pipefail
cd "$(dirname "$0")/.."

root=$PWD
export RCSIM=${RCSIM:-$root/target/release/rcsim}
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
cp tests/programs/* "$place"
cd "$place"

python3 -m venv python
install=(python/bin/pip install --quiet --disable-pip-version-check)
"${install[@]}" redis==8.2.1 'pytest==9.*' 'pytest-timeout==2.*'
npm install --no-audit --no-fund --loglevel error --prefix . ioredis@6.2.0 bullmq@6.9.14 jest@30 mocha@12 \
  tsx@4 vitest@5
patch --quiet --output confirmed-jobs.mjs jobs.mjs confirm.patch

# expect STATUS TEXT SCENARIO PROGRAM...
expect() {
  local status=0
  "$RCSIM" run "$3" -v --seed 1 -- "${@:4}" >report 2>&1 || status=$?
  if [[ $status != "$1" ]] || ! grep --quiet --fixed-strings "$2" report; then
    cat report
    echo "${*:4}: exit code $status; expected $1 and \"$2\"" >&2
    exit 1
  fi
}

expect 0 "{'ok': " failover.json python/bin/python load.py threads 15
expect 0 "7 passed" quiet.json python/bin/pytest --quiet test_standard_library.py
expect 1 " of them never done" pause.json node jobs.mjs
expect 0 "40 jobs acknowledged, 0 of" pause.json node confirmed-jobs.mjs

npm pkg set scripts.test='node --test one.test.cjs'
echo 'require("node:test")("runs in a child", () => {})' >one.test.cjs
expect 0 "pass 1" quiet.json npm test

# A failure repeats for a plain user in a container, with other paths for the project, Node.js and HOME.
second=$place/a/second/folder
mkdir -p "$second"
cp lost_reply.mjs quiet.json "$(node --print process.execPath)" "$second"
cp "$RCSIM" "$second/rcsim"
cc -o in_container in_container.c
chmod a+x "$place"
chmod -R a+rX a
# failure RCSIM...: prints the fingerprint of a run that ends with exit code 1.
failure() {
  local status=0
  "$@" run quiet.json --seed 1 --set 'timeline=[{"at":"1s","crash":"n1"}]' -- node lost_reply.mjs >report 2>&1 || status=$?
  if [[ $status != 1 ]] || ! grep --quiet "lost n1 after" report || grep --quiet "met no fault" report; then
    cat report >&2
    return 1
  fi
  grep '^fingerprint' report
}
failure "$RCSIM" >first
(cd "$second" && HOME=/elsewhere PATH=$second:$PATH failure "$place/in_container" ./rcsim) | diff first -

# search STATUS TEXT ARGUMENTS...
search() {
  local status=0
  PATH=$PWD/python/bin:$PATH "$RCSIM" test "${@:3}" >report || status=$?
  if [[ $status != "$1" ]] || ! grep --quiet --fixed-strings "$2" report; then
    cat report
    echo "rcsim test ${*:3}: exit code $status; expected $1 and \"$2\"" >&2
    exit 1
  fi
}

# The guide's controller heals the cluster, and its twin fails by its FORGET.
controller() {
  PATH=$PWD/python/bin:$PATH "$RCSIM" "$1" pods.json --allow-exec "${@:2}" >report 2>&1
}
controller explore --seeds 8 || { cat report && exit 1; }
if COLUMNS=1000 controller run --seed 18 --set timeline.operator.exec.+=hasty ||
  ! grep --quiet '^  cause .*operator sends CLUSTER FORGET' report; then
  cat report && exit 1
fi

search 1 "credited twice" -- python wallet.py
search 0 "no bug and nothing to review; it gave up" -- python safe_wallet.py
search 1 "what follows the test with the fault" -- pytest test_counters.py
grep --quiet '^wrong result: .* an order counted twice' report || { cat report && exit 1; }
grep --quiet '^  also: test_counters.py > test_visits$' report || { cat report && exit 1; }
search 1 "queued twice" --port 7000 -- node mail.test.mjs
DEDUPLICATE=1 search 0 "no bug and nothing to review" --port 7000 --env DEDUPLICATE -- node mail.test.mjs
search 1 "an order counted twice" both-servers.yml -- pytest test_both_servers.py
search 1 "a hit counted twice" --standalone -- pytest test_both_servers.py::test_cache

"$root/scripts/test-node-runners.sh" node_modules
"$root/scripts/test-recovery.sh" node_modules python/bin/python
"$root/scripts/test-pytest.sh" python/bin/python

if [[ ${1:-} == --measure ]]; then
  "${install[@]}" valkey-glide==2.6.2
  for release in 6.0.0 6.1.0; do
    "${install[@]}" --no-deps --target "redis-$release" "redis==$release"
  done
  python3 "$root/scripts/measure-programs.py" "${@:2}"
fi
