#!/usr/bin/env bash
# Runs the test suites of client libraries against a simulated cluster and against a real one, and compares: what passes
# on the real one only is a fault of rcsim, or has its reason in client-suites/reasons.txt.
#
#   scripts/client-suites.sh --sources DIR                     all suites; renews the table of scripts/README.md
#   scripts/client-suites.sh --sources DIR ioredis node-redis  these suites, and no table
#   scripts/client-suites.sh --sources DIR --quick             redis-py on the simulated cluster only
#
#   --sources DIR   your copies of the libraries, ready to run their tests. Nothing is downloaded or built: the script
#                   lists what is missing
#   --rcsim-only    compare with the results that the real cluster had in an earlier run
#
# RCSIM names the binary (default: target/release/rcsim). REDIS_8 names the redis-server 8.6 and VALKEY the valkey-server
# 9.1 for the suites that run on these. Needs redis-server 7.0, python3 and Node.js. The suites dial fixed
# ports, so they run in a network namespace, which needs root or user namespaces.
# Exit code: 0, or 1 if a test fails for no known reason, or 2 if the suites cannot be run.
set -euo pipefail
from=$PWD
cd "$(dirname "$0")/.."

redis_py=8.2.1 ioredis=v6.0.0 node_redis=client@6.2.1 valkey_py=6.2.0 glide=2.5.1 coredis=6.8.0
all=(redis-py redis-py-asyncio redis-py-commands ioredis node-redis node-redis-commands redis-py-8 valkey-py valkey-glide coredis)
declare -A titles=(
  [redis-py]="redis-py $redis_py, cluster tests"
  [redis-py-asyncio]='the same, asyncio'
  [redis-py-commands]='ten more modules of redis-py, on a cluster'
  [ioredis]="ioredis ${ioredis#v}, \`test/cluster\`"
  [node-redis]="node-redis ${node_redis#*@}, cluster tests"
  [node-redis-commands]='its tests of commands on a cluster'
  [redis-py-8]='all the above tests of redis-py, on Redis 8.6'
  [valkey-py]="the same modules of valkey-py $valkey_py, on Valkey 9.1"
  [valkey-glide]="valkey-glide $glide for Python, commands, batches and scans, on Valkey 9.1"
  [coredis]="coredis $coredis, its tests on six nodes without modules, on Redis 8.6"
)

fail() {
  echo "$1" >&2
  exit 2
}

say() {
  printf '== %s (after %d s)\n' "$1" "$SECONDS"
}

# --- The sources, and what they need ---------------------------------------------------------------------------------

# $1 a path in the sources, $2 what belongs there
report_if_missing() {
  [ -e "$sources/$1" ] || echo "$sources/$1 is missing: $2"
}

# $1 the library, $2 its version, $3 the packages that its tests need
report_missing_python() {
  report_if_missing "$1" "the source of $1 $2, with its tests"
  report_if_missing "$1-venv/bin/pytest" "a virtual environment with pytest pytest-timeout $3"
}

# Prints a line for each thing that suite $1 lacks.
report_missing() {
  case $1 in
    redis-py*) report_missing_python redis-py "$redis_py" "pytest-asyncio redis==$redis_py" ;;
    valkey-py)
      report_missing_python valkey-py "$valkey_py" "pytest-asyncio cachetools valkey==$valkey_py"
      report_if_missing valkey-py/dockers/stunnel/keys 'a folder, which may be empty'
      ;;
    valkey-glide) report_missing_python "$1" "$glide" "anyio[trio] psutil valkey-glide==$glide valkey-glide-sync==$glide" ;;
    coredis)
      report_missing_python "$1" "$coredis" \
        "pytest<9.1 lovely-pytest-docker pytest-env pytest-lazy-fixtures pytest-mock beartype redis trio coredis==$coredis"
      ;;
    ioredis) report_if_missing ioredis/node_modules/.bin/mocha "the source of ioredis $ioredis, with its npm packages" ;;
    node-redis*)
      report_if_missing node-redis/node_modules/.bin/mocha \
        "the source of node-redis $node_redis, with its npm packages, and with client, test-utils and bloom compiled"
      ;;
  esac
}

# --- Clusters ---------------------------------------------------------------------------------------------------------

# Six nodes from port $2 on, of the version $3 with the real server $4, with the settings that follow as NAME=VALUE. What
# was started is ended by `end_clusters`.
start_cluster() {
  local version=${3:-redis-7.0} server=${4:-redis-server} setting simulated=() real=()
  for setting in "${@:5}"; do
    simulated+=(--set "cluster.settings.$setting") real+=("--${setting%%=*}" "${setting#*=}")
  done
  home=$(mktemp -d /tmp/rcsim-suites.XXXXXX)
  case $1 in
    rcsim)
      "$rcsim" serve --port "$2" --set "cluster.version=$version" "${simulated[@]}" --ports-file "$home/ports.json" \
        >"$home/rcsim.log" 2>&1 &
      pids+=($!)
      wait_for 10 test -e "$home/ports.json"
      ;;
    real)
      local port nodes=()
      for port in $(seq "$2" $(($2 + 5))); do
        mkdir "$home/$port"
        "$server" --port "$port" --bind 127.0.0.1 --dir "$home/$port" --save '' --cluster-enabled yes \
          --cluster-node-timeout 5000 "${real[@]}" >"$home/$port/log" 2>&1 &
        pids+=($!)
        wait_for 10 redis-cli -p "$port" ping
        nodes+=("127.0.0.1:$port")
      done
      redis-cli --cluster create "${nodes[@]}" --cluster-replicas 1 --cluster-yes >"$home/create.log"
      for port in $(seq "$2" $(($2 + 5))); do
        wait_for 30 is_ready "$port"
      done
      ;;
  esac
}

is_ready() {
  redis-cli -p "$1" cluster info | grep -q cluster_state:ok &&
    [ "$(redis-cli -p "$1" cluster slots | grep -c '^127.0.0.1$')" -eq 6 ] &&
    ! redis-cli -p "$1" info replication | grep -q master_link_status:down
}

# $1 seconds at most, until the command succeeds.
wait_for() {
  local tries=$(($1 * 20))
  shift
  until "$@" >/dev/null 2>&1; do
    if [ $((tries--)) -le 0 ]; then
      cp -r "$home" "$out/cluster"
      fail "this does not come true: $*; see $out/cluster"
    fi
    sleep 0.05
  done
}

# The suite of node-redis starts its servers with `docker run`, each on the first free port from 6379 on. A stand-in for
# docker starts a node there: a process of redis-server, or one of many bare simulated nodes, which were all ended.
start_docker() {
  home=$(mktemp -d /tmp/rcsim-suites.XXXXXX)
  if [ "$1" = rcsim ]; then
    "$rcsim" serve --port 6379 --set cluster.formed=false --set cluster.masters=60 --set cluster.replicas=0 \
      --set cluster.settings.enable-debug-command=yes --ports-file "$home/ports.json" >"$home/rcsim.log" 2>&1 &
    pids+=($!)
    wait_for 10 test -e "$home/ports.json"
    redis-cli -p 6439 RCSIM crash all >"$home/crash.log"
  fi
  mkdir "$home/bin"
  ln -s "$PWD/scripts/client-suites/docker" "$home/bin/docker"
}

end_clusters() {
  local file
  # Those of the stand-in for docker are no children of this shell. A server removes its file when it ends.
  for file in "$home"/docker-*.pid; do
    [ ! -e "$file" ] || kill "$(cat "$file")" 2>/dev/null || rm -f "$file"
  done
  for file in "$home"/docker-*.pid; do
    while [ -e "$file" ]; do
      sleep 0.05
    done
  done
  [ ${#pids[@]} -eq 0 ] || kill "${pids[@]}" 2>/dev/null || true
  wait
  pids=()
  [ -z "$home" ] || rm -rf "$home"
  home=
}

# --- Suites -----------------------------------------------------------------------------------------------------------

# $1 redis or valkey, $2 the file for the results, then arguments of pytest
run_pytest() {
  local name=$1 results=$2
  shift 2
  (
    cd "$sources/$name-py"
    "$sources/$name-py-venv/bin/pytest" --override-ini addopts= --quiet --tb short "--$name-url" "$name://localhost:16379" \
      --junitxml "$results" -m "not onlynoncluster and not ${name}mod and not ssl" "$@"
  )
}

# The suite asks a standalone server for the version, so a node of the cluster is named as that, too.
run_glide() {
  local plugins=$PWD/scripts/client-suites
  (
    cd "$sources/valkey-glide/python"
    PYTHONPATH=$plugins "$sources/valkey-glide-venv/bin/pytest" -p cluster_only --quiet --tb short --junitxml "$1" \
      --cluster-endpoints 127.0.0.1:7000 --standalone-endpoints 127.0.0.1:7000 tests/async_tests/test_{async_client,batch,scan}.py
  )
}

# The import mode makes the tests use the installed package: the sources lack a generated file.
run_coredis() {
  local plugins=$PWD/scripts/client-suites
  (
    cd "$sources/coredis"
    PYTHONPATH=$plugins "$sources/coredis-venv/bin/pytest" -p six_nodes_only --override-ini addopts= --import-mode append \
      --no-docker --timeout 60 --quiet --tb short --junitxml "$1" \
      --ignore tests/commands/test_vector_sets.py tests/cluster tests/commands tests/test_*.py
  )
}

# $1 the folder, $2 the file for the results, then arguments of mocha
run_mocha() {
  local folder=$1 results=$2
  shift 2
  (
    cd "$sources/$folder"
    "$sources/${folder%%/*}/node_modules/.bin/mocha" --exit --reporter xunit --reporter-option "output=$results" "$@"
  )
}

# Suite $1 on the cluster $2. That tests fail is a result, and no failure.
run_suite() {
  local results=$out/$1-$2.xml log=$out/$1-$2.log
  local modules=(tests/test_{commands,encoding,function,lock,monitor,pipeline,pubsub,scripting}.py)
  modules+=(tests/test_asyncio/test_{commands,pubsub}.py)
  rm -f "$results"
  case $1 in
    redis-py-8) start_cluster "$2" 16379 redis-8 "${REDIS_8:?name a redis-server 8.6}" ;;
    valkey-py) start_cluster "$2" 16379 valkey-9.1 "${VALKEY:?name a valkey-server 9.1}" ;;
    valkey-glide) start_cluster "$2" 7000 valkey-9.1 "${VALKEY:?name a valkey-server 9.1}" cluster-databases=16 ;;
    coredis) start_cluster "$2" 7000 redis-8 "${REDIS_8:?name a redis-server 8.6}" enable-debug-command=yes ;;
    redis-py*) start_cluster "$2" 16379 ;;
    ioredis) start_cluster "$2" 3000 ;;
    node-redis*) start_docker "$2" ;;
  esac
  say "$1 on $2"
  case $1 in
    redis-py) run_pytest redis "$results" tests/test_cluster{,_transaction}.py ;;
    redis-py-asyncio) run_pytest redis "$results" tests/test_asyncio/test_cluster{,_transaction}.py ;;
    redis-py-commands) run_pytest redis "$results" "${modules[@]}" ;;
    redis-py-8) run_pytest redis "$results" tests/{,test_asyncio/}test_cluster{,_transaction}.py "${modules[@]}" ;;
    valkey-py) run_pytest valkey "$results" tests/{,test_asyncio/}test_cluster.py "${modules[@]}" ;;
    valkey-glide) run_glide "$results" ;;
    coredis) run_coredis "$results" ;;
    ioredis) TS_NODE_TRANSPILE_ONLY=true NODE_ENV=test run_mocha ioredis "$results" 'test/cluster/**/*.ts' ;;
    node-redis) run_node_redis "$results" lib/cluster/{index,multi-redirect}.spec.ts --grep ^Cluster ;;
    node-redis-commands) run_node_redis "$results" 'lib/commands/*.spec.ts' --grep ' cluster\.' ;;
  esac >"$log" 2>&1 || true
  end_clusters
  [ -s "$results" ] || fail "$1 has left no results; see $log"
}

run_node_redis() {
  local results=$1
  shift
  PATH=$home/bin:$PATH RCSIM_SUITES_HOME=$home run_mocha node-redis/packages/client "$results" -r tsx --redis-tag 7.0.15 "$@"
}

# --- Arguments --------------------------------------------------------------------------------------------------------

sources='' quick='' rcsim_only='' inside='' suites=()
while [ $# -gt 0 ]; do
  case $1 in
    --sources)
      sources=$(cd "$from" && realpath --canonicalize-missing "${2:?--sources needs a folder}")
      shift
      ;;
    --quick) quick=yes ;;
    --rcsim-only) rcsim_only=yes ;;
    --inside) inside=yes ;; # by the script itself, in the namespace
    *)
      [[ " ${all[*]} " == *" $1 "* ]] || fail "unknown suite $1: there are ${all[*]}"
      suites+=("$1")
      ;;
  esac
  shift
done
[ -d "$sources" ] || fail 'name the folder with your copies of the libraries: --sources DIR'
mkdir -p target/client-suites/results
rm -rf target/client-suites/results/cluster
sources=$(realpath "$sources") out=$(realpath target/client-suites/results)
rcsim=${RCSIM:-target/release/rcsim}
[ -x "$rcsim" ] || fail "there is no $rcsim: cargo build --release makes it"
rcsim=$(realpath "$rcsim")

compare=(--results "$out" --reasons scripts/client-suites/reasons.txt)
if [ -n "$quick" ]; then
  clusters=(rcsim)
  [ ${#suites[@]} -gt 0 ] || suites=(redis-py redis-py-asyncio)
  compare+=(--only-rcsim)
else
  clusters=(real rcsim)
  [ -z "$rcsim_only" ] || clusters=(rcsim)
  [ ${#suites[@]} -gt 0 ] || compare+=(--table scripts/README.md)
  [ ${#suites[@]} -gt 0 ] || suites=("${all[@]}")
fi

if [ -z "$inside" ]; then
  missing=$(for suite in "${suites[@]}"; do report_missing "$suite"; done | sort -u)
  [ -z "$missing" ] || fail "$missing"
  namespace=(unshare --net)
  [ "$(id -u)" -eq 0 ] || namespace=(unshare --map-root-user --net)
  "${namespace[@]}" ip link set lo up ||
    fail "there is no network namespace to be had (${namespace[*]}): run this as root, or allow user namespaces"
  inside() {
    "${namespace[@]}" scripts/client-suites.sh --inside ${quick:+--quick} ${rcsim_only:+--rcsim-only} \
      --sources "$sources" "$@"
  }
  if [ -n "$quick" ]; then
    running=()
    for suite in "${suites[@]}"; do
      inside "$suite" &
      running+=($!)
    done
    for pid in "${running[@]}"; do
      wait "$pid"
    done
  else
    inside "${suites[@]}"
  fi
  for suite in "${suites[@]}"; do
    compare+=("$suite=${titles[$suite]}")
  done
  python3 scripts/client-suites/compare.py "${compare[@]}"
  exit
fi

pids=() home=
trap end_clusters EXIT
ip link set lo up
for suite in "${suites[@]}"; do
  for cluster in "${clusters[@]}"; do
    run_suite "$suite" "$cluster"
  done
done
