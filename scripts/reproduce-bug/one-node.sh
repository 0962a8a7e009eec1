# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with set-up.sh.
# Cases that need a single node, and none of the helpers in few-nodes.sh.

has_a() { [ "$(cli 1 SET a 1)" = OK ]; }

start_with_all_slots() {
  start 1
  cli 1 CLUSTER ADDSLOTSRANGE 0 16383 >/dev/null
  wait_until has_a
}

case $bug in
  X-68)
    start_with_all_slots
    exec 3<>/dev/tcp/127.0.0.1/7001
    cat <<<$'HELLO 3\nSSUBSCRIBE a\nMULTI\nSET b 1\nSUNSUBSCRIBE\nEXEC' >&3
    sleep 1
    judge 1 'ASSERTION FAILED ===\|crashed by signal' 1
    ;;
  X-69)
    if [[ $("$server" --version) == Valkey* ]]; then options=(--enable-debug-assert yes); fi # Redis lacks the setting.
    start_with_all_slots
    has_run() { [[ $(cli 1 INFO commandstats) == *"cmdstat_$1:"* ]]; }
    {
      echo 'WATCH a'
      wait_until has_run watch
      printf '%s\n' MULTI 'SET b 1' FLUSHALL EXEC | cli 1 >/dev/null 2>&1 || true
      printf '%s\n' MULTI 'SET a 2' EXEC
    } | cli 1 >/dev/null 2>&1 || true
    sleep 1
    if [ "$(cli 1 GET a 2>&1 || true)" = 2 ] && has_run flushall; then
      echo 'EXEC has run although its watched key had been flushed'
      finish seen 0
    fi
    judge 1 'ASSERTION FAILED ===' 1
    ;;
  X-70)
    # A server without this setting does not measure its keys.
    options=(--cluster-enabled no --key-memory-histograms yes)
    if [[ $("$server" --port 0 "${options[@]}" 2>&1) == *'Bad directive'* ]]; then options=(--cluster-enabled no); fi
    start 1
    members=$(seq 200 | sed 's/.*/& m&/' | paste --serial --delimiters ' ') # Too many for a listpack.
    for key in $(seq 20); do # The crash depends on what reuses the freed memory.
      printf '%s\n' "ZADD z$key $members" 'CLIENT TRACKING ON BCAST' "ZRANGESTORE z$key z$key 1 0" |
        cli 1 >/dev/null 2>&1 || break
    done
    sleep 1
    judge 1 'crashed by signal' 1
    ;;
esac
