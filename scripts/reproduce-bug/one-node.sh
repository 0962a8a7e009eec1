# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with set-up.sh.
# Cases that need a single node, and none of the helpers in few-nodes.sh.

case $bug in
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
