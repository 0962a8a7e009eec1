#!/usr/bin/env bash
# Runs every committed scenario twice with each server binary. Prints a line for each run that did not pass, and the
# number of runs for each exit code. Fails if the two runs differed, or if rcsim itself failed.
#
#   scripts/scenarios-with-binaries.sh redis-server ./valkey-server
#
# RCSIM names the command (default: rcsim), SCENARIOS the folder (default: scenarios).
set -euo pipefail
[ $# -gt 0 ] || { echo "usage: $0 SERVER..." >&2; exit 2; }

rcsim=${RCSIM:-rcsim}
folder=${SCENARIOS:-$(dirname "$0")/../scenarios}
mapfile -t scenarios < <(find "$folder" -name '*.json' ! -name '*.schema.json' | LC_ALL=C sort)
failed=0
for server in "$@"; do
  echo "== $server"
  counts=()
  for scenario in "${scenarios[@]}"; do
    code=0
    output=$("$rcsim" run --quiet --twice --server "$server" "$scenario" 2>&1) || code=$?
    counts[code]=$((${counts[code]:-0} + 1))
    [ "$code" -eq 0 ] || echo "${scenario#"$folder"/}: exit code $code: $(grep -m1 -E '^(verdict|error)' <<<"$output")"
    case $code in
      0 | 1 | 2 | 3 | 5 | 6) ;;
      *) failed=1 ;;
    esac
  done
  for code in "${!counts[@]}"; do
    echo "exit code $code: ${counts[code]} of ${#scenarios[@]} scenarios"
  done
done
exit "$failed"
