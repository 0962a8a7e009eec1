#!/usr/bin/env bash
# Runs tests in an optimised build. A test's tier is the text of its #[ignore = "…"]; without one it is `quick`.
#
#   scripts/test.sh [FILTER…]                 the tiers `quick` and `slow`
#   scripts/test.sh --tier TIER [FILTER…]     one tier; CONTRIBUTING.md lists them
#
# Options such as --nocapture or --test-threads=1 go to the test programs.
set -euo pipefail

# Prints a line "TIER<tab>NAME" for each test of a program that matches the filters.
list_tests() {
  local all ignored tiers
  ignored=$("$@" --list --ignored | sed -n 's/: test$//p') || return
  if [[ $RCSIM_TIERS == *quick* ]]; then
    all=$("$@" --list | sed -n 's/: test$//p') || return
    comm -23 <(sort <<<"$all") <(sort <<<"$ignored") | sed -n $'s/^./quick\t&/p'
  fi
  [ -n "$ignored" ] || return 0
  # A test program prints a reason only when it is asked to run the ignored test.
  tiers=$(xargs "$1" --color=never --exact <<<"$ignored" |
    sed -n $'s/^test \\([^ ]*\\) .* ignored, \\(.*\\)/\\2\t\\1/p')
  if [ "$(cut -f 2 <<<"$tiers" | sort)" != "$(sort <<<"$ignored")" ]; then
    echo "$1 has an ignored test without a tier; CONTRIBUTING.md lists the tiers" >&2
    return 2
  fi
  echo "$tiers"
}

# Cargo calls this for each test program, in its package's folder.
run_program() {
  local filters=("$1") options=("$1" --include-ignored --exact) word names
  for word in "${@:2}"; do
    if [[ $word == -* ]]; then options+=("$word"); else filters+=("$word"); fi
  done
  names=$(list_tests "${filters[@]}" | awk -F '\t' -v tiers="^($RCSIM_TIERS)\$" '$1 ~ tiers { print $2 }')
  [ -n "$names" ] || return 0
  echo "$names" >>"$RCSIM_TESTS_RUN"
  # A test may build a crate of its own.
  unset CARGO_PROFILE_TEST_INHERITS CARGO_TARGET_DIR RUSTC_WRAPPER
  # shellcheck disable=SC2086 # one argument for each name
  exec "${options[@]}" $names
}

if [ "${1:-}" = --program ]; then
  run_program "${@:2}"
  exit
fi

cd "$(dirname "$0")/.."
export RCSIM_TIERS='quick|slow' RCSIM_TESTS_RUN
if [ "${1:-}" = --tier ]; then
  RCSIM_TIERS=${2:?name a tier}
  shift 2
fi
RCSIM_TESTS_RUN=$(mktemp)
trap 'rm -f "$RCSIM_TESTS_RUN"' EXIT
# Always the whole workspace: another choice of packages has other features, and would build everything anew.
.ci/optimised cargo test --workspace --tests --no-run 2> >(grep -v Executable >&2)
.ci/optimised cargo test --workspace --tests --no-fail-fast --quiet \
  --config "target.'cfg(all())'.runner = ['scripts/test.sh', '--program']" -- "$@"
if [ ! -s "$RCSIM_TESTS_RUN" ]; then
  echo "no test of the tier '$RCSIM_TIERS' matches '$*'; CONTRIBUTING.md lists the tiers" >&2
  exit 2
fi
