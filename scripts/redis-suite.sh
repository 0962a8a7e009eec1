#!/usr/bin/env bash
# Runs the cluster tests of Redis with real servers only, and with simulated nodes in the place of every second one.
#
#   scripts/redis-suite.sh --source DIR                    all test files; renews the table in scripts/README.md
#   scripts/redis-suite.sh --source DIR 02-failover 24     the files whose names begin so, and no table
#   scripts/redis-suite.sh --source DIR --simulated [...]  only with simulated nodes
#
# DIR is your copy of Redis 7.0.15, of which only the folder tests is read. Nothing is downloaded or built.
#
# RCSIM names the binary (default: target/release/rcsim). Needs redis-server 7.0.15, redis-cli, tclsh, python3 and ip. The
# servers have fixed ports, so they run in a network namespace, which needs root or user namespaces. The logs are in
# target/redis-suite. A file that fails is tried once more: the suite has time limits, and other programs cost time.
# Exit code: 0, or 1 if a file fails for no known reason, or 2 if the tests cannot be run.
set -euo pipefail
from=$PWD
cd "$(dirname "$0")/.."

version=7.0.15
# tests/cluster has 20 servers. Those with an even number are simulated.
first_simulated=21000 first_real=21100 half=10
# A file takes up to five minutes. After this many seconds it hangs.
limit=1200

fail() {
  echo "$1" >&2
  exit 2
}

# --- One file ---------------------------------------------------------------------------------------------------------

# Begins a simulation of bare nodes that are all down. The suite starts them as it starts its servers.
start_simulation() {
  # The settings are those of the suite that cannot be changed at run time.
  "$rcsim" serve --bus --port "$first_simulated" --set cluster.formed=false --set "cluster.masters=$half" \
    --set cluster.replicas=0 --set cluster.config-file=writable --set cluster.settings.enable-protected-configs=yes \
    --set cluster.settings.enable-debug-command=yes --ports-file "$home/ports.json" --format json >"$1" 2>&1 &
  simulation=$!
  until [ -e "$home/ports.json" ]; do
    kill -0 "$simulation" 2>/dev/null || fail "rcsim does not start; see $1"
    sleep 0.05
  done
  redis-cli -e -p $((first_simulated + half)) RCSIM crash all >/dev/null
}

# Ends what the tests have left running, which works in their folder, and the simulation.
end_servers() {
  local process
  for process in /proc/[0-9]*; do
    [[ -z $home || $(readlink "$process/cwd") != "$home"/* ]] || kill -KILL "${process#/proc/}" 2>/dev/null || true
  done
  [ -z "$simulation" ] || kill "$simulation" 2>/dev/null || true
  wait
  simulation=
  [ -z "$home" ] || rm -rf "$home"
  home=
}

# tests/cluster has a program of its own, which starts 20 servers.
run_cluster_test() {
  local ports=() number
  for ((number = 0; number < half; number++)); do
    ports+=($((first_simulated + number)) $((first_real + number)))
  done
  cat "$here/ports.tcl" >>tests/instances.tcl
  REDIS_SUITE_PORTS="${ports[*]}" timeout "$limit" tclsh tests/cluster/run.tcl --single "tests/$1.tcl"
}

# tests/unit/cluster belongs to the main suite, which starts a few servers for each group of tests, on the first free ports.
# The last two simulated nodes and real servers share them.
run_unit_test() {
  mkdir -p tests/tmp
  timeout "$limit" tclsh tests/test_helper.tcl --single "unit/cluster/$1" --clients 1 --portcount 7 \
    --baseport $((first_simulated + half - 2))
}

# Whether Redis has switched off the whole test file $1. It would pass without running a test.
is_disabled() {
  [ "$(grep -v -m 1 -E '^[[:space:]]*(#|$)' "$1")" = 'if {false} {' ]
}

# Runs the test file $2 with servers of kind $1: real or simulated.
run_file() {
  local name log result=0
  name=$(basename "$2" .tcl)
  log=$out/$1/$name.log
  home=$(mktemp -d /tmp/rcsim-suite.XXXXXX)
  mkdir "$home/src"
  cp -r "$source/tests" "$home/tests"
  mkdir -p "$home/tests/cluster/tmp"
  ln -s "$(command -v redis-cli)" "$home/src/redis-cli"
  if [ "$1" = simulated ]; then
    ln -s "$PWD/scripts/redis-suite/server.py" "$home/src/redis-server"
    start_simulation "$out/$1/$name.rcsim.log"
  else
    ln -s "$(command -v redis-server)" "$home/src/redis-server"
  fi
  (
    cd "$home"
    export RCSIM_PORTS=$home/ports.json
    case $2 in
      */unit/*) run_unit_test "$name" ;;
      *) run_cluster_test "$name" ;;
    esac
  ) >"$log" 2>&1 || result=1
  [ "$result" -eq 0 ] || cp "$log" "$out/$1/$name.failed.log"
  end_servers
  return "$result"
}

# --- Arguments --------------------------------------------------------------------------------------------------------

source='' kinds=(real simulated) inside='' files=()
while [ $# -gt 0 ]; do
  case $1 in
    --source)
      source=$(cd "$from" && realpath "${2:?--source needs a folder}")
      shift
      ;;
    --simulated) kinds=(simulated) ;;
    --inside) inside=yes ;; # by the script itself, in the namespace
    -*) fail "unknown option $1" ;;
    *) files+=("$1") ;;
  esac
  shift
done
here=$PWD/scripts/redis-suite
mkdir -p target/redis-suite/{real,simulated}
out=$(realpath target/redis-suite)
rcsim=${RCSIM:-target/release/rcsim}
[ -x "$rcsim" ] || fail "there is no $rcsim: cargo build --release makes it"
rcsim=$(realpath "$rcsim")
redis-server --version | grep -q "v=$version " || fail "redis-server $version is needed, here is: $(redis-server --version)"

[ -n "$source" ] || fail "name your copy of Redis $version with --source DIR"
[ -e "$source/tests/cluster/run.tcl" ] || fail "$source has no tests/cluster: it is not the source of Redis"

if [ -z "$inside" ]; then
  namespace=(unshare --net)
  [ "$(id -u)" -eq 0 ] || namespace=(unshare --map-root-user --net)
  "${namespace[@]}" ip link set lo up ||
    fail "there is no network namespace to be had (${namespace[*]}): run this as root, or allow user namespaces"
  only=()
  [ ${#kinds[@]} -eq 2 ] || only=(--simulated)
  exec "${namespace[@]}" "$0" --inside "${only[@]}" --source "$source" "${files[@]}"
fi

simulation='' home=''
trap end_servers EXIT
ip link set lo up
results=$out/results.txt
: >"$results"
for path in "$source"/tests/{cluster/tests,unit/cluster}/*.tcl; do
  name=$(basename "$path" .tcl)
  wanted=${#files[@]}
  for file in "${files[@]}"; do
    [[ $name != "$file"* ]] || wanted=0
  done
  [ "$wanted" -eq 0 ] || continue
  for kind in "${kinds[@]}"; do
    result=fails
    if is_disabled "$path"; then
      result=disabled
    elif run_file "$kind" "$path" || run_file "$kind" "$path"; then
      result=passes
    fi
    printf '%s %s %s (after %d s)\n' "$name" "$kind" "$result" "$SECONDS"
    echo "$name $kind $result" >>"$results"
  done
done
table=()
[ ${#files[@]} -gt 0 ] || [ ${#kinds[@]} -lt 2 ] || table=(--table scripts/README.md)
python3 scripts/redis-suite/table.py "$results" --reasons scripts/redis-suite/reasons.txt "${table[@]}"
