#!/usr/bin/env bash
# Reproduces a known bug of Redis or Valkey on real servers in real time, without rcsim.
#
#   scripts/reproduce-bug.sh BUG PATH/valkey-server
#   scripts/reproduce-bug.sh data-in-address PATH/valkey-server PATH/redis-server
#   scripts/reproduce-bug.sh --print BUG > reproduce.sh
#
# The servers run in a network namespace of their own. Needs redis-cli, ip, iptables and prlimit.
# Exit code: 0 if the bug was seen, 1 if it was not, 2 if the trial failed.
#
# --print writes a script that needs no other file, and holds no other bug. A trial runs that same script, so the line
# number of a failed trial refers to it.
set -euo pipefail

parts=$(dirname "$(realpath "$0")")/reproduce-bug
bugs=$(sed -n 's/^  \([A-Za-z0-9-]*\))$/\1/p' "$parts"/{six-nodes,few-nodes,dual-channel,commands,slot-import,one-shard,one-node}.sh | paste --serial --delimiters '|')

# Prints a head, set-up.sh, and from the bug's file of cases the lines before `case` and the bug's own branch.
# The first paragraph of each file describes the file, and is left out.
print_script() {
  local arguments=PATH_OF_SERVER cases
  if [ "$1" = data-in-address ]; then arguments='PATH_OF_VALKEY PATH_OF_REDIS'; fi
  cases=$(grep --files-with-matches --line-regexp "  $1)" "$parts"/*.sh)
  cat <<HEAD
#!/usr/bin/env bash
# Reproduces the bug "$1" on Linux. The servers run in a network namespace of their own, and are killed at the end.
#
#   [KEEP_LOGS=FOLDER] bash THIS_FILE $arguments
#
# Needs redis-cli or valkey-cli, unshare, ip, iptables and prlimit. The steps are at the end of this file.
# Exit code: 0 if the bug was seen, 1 if it was not, 2 if the trial failed.
set -euo pipefail

bug=$1
if [[ \$# != $(wc --words <<<"$arguments") || ! -x \$1 || ! -x \${2:-\$1} ]]; then
  echo "usage: \$0 $arguments" >&2
  exit 2
fi
HEAD
  sed '1,/^$/d' "$parts/set-up.sh"
  echo
  sed '1,/^$/d; /^case /,$d' "$cases"
  echo '# The steps.'
  sed -n "/^  $1)\$/,/^    ;;\$/p" "$cases" | sed '1d; $d; s/^    //'
}

if [[ $# == 2 && $1 == --print && $2 =~ ^($bugs|data-in-address)$ ]]; then
  print_script "$2"
  exit
fi
if [[ ! "$# ${1:-}" =~ ^(2\ ($bugs)|3\ data-in-address)$ || ! -x $2 || ! -x ${3:-$2} ]]; then
  echo "usage: $0 $bugs PATH_OF_SERVER" >&2
  echo "       $0 data-in-address PATH_OF_VALKEY PATH_OF_REDIS" >&2
  echo "       $0 --print BUG" >&2
  exit 2
fi
unshare --map-root-user --net true || exit 2
IN_OWN_NETWORK=1 exec unshare --map-root-user --net bash -c "$(print_script "$1")" "$0" "${@:2}"
