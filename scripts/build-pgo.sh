#!/usr/bin/env bash
# Builds the command with profile-guided optimisation, for long sweeps: target/pgo/rcsim. A first build counts which
# branches some runs take, and a second one lays out the code by that. Runs are the same as in every other build.
#
#   scripts/build-pgo.sh [SCENARIO...]     also learns from these scenarios
#   scripts/build-pgo.sh --counts-only     stops at target/pgo/counts.profdata, for scripts/release.sh
#
# Needs llvm-profdata of the LLVM that `rustc -vV` names: `rustup component add llvm-tools`, or its path in LLVM_PROFDATA.
set -euo pipefail

counts_only=
[ "${1:-}" != --counts-only ] || { counts_only=yes && shift; }
scenarios=(library/nemesis-3+3 library/nemesis-versions)
for scenario in "$@"; do
  if [ -e "$scenario" ]; then scenarios+=("$(realpath "$scenario")"); else scenarios+=("$scenario"); fi
done
cd "$(dirname "$0")/.."

host=$(rustc --print host-tuple)
profdata=${LLVM_PROFDATA:-$(rustc --print target-libdir)/../bin/llvm-profdata}
if ! command -v "$profdata" >/dev/null; then
  echo "there is no $profdata: run 'rustup component add llvm-tools', or set LLVM_PROFDATA" >&2
  exit 2
fi

folder=$PWD/target/pgo
built=$folder/$host/dist/rcsim
rm -rf "$folder"

# With --target the flag does not reach build scripts.
build() {
  CARGO_ENCODED_RUSTFLAGS=$1 cargo build --locked --profile dist --target "$host" --target-dir "$folder" -p rcsim-cli
}

build "-Cprofile-generate=$folder/counts"
# Code 1 and the like are verdicts, which do not matter here.
learn_from() {
  "$built" "$@" >/dev/null || [ $? -ne 2 ] || exit 2
}
# Not the seeds from 1 on, with which speed is measured.
learn_from explore --seed 900000 --seeds 300 --jobs 1
for scenario in "${scenarios[@]}"; do
  learn_from explore "$scenario" --seeds 30 --jobs 1
done
# Code that never ran is optimised for size, so the other work that users wait for runs once.
learn_from model-check --crashes 0
learn_from import logs crates/tools/logs/tests/data/crash/*.log
"$built" bench --nodes 6 --seconds 3000
"$built" bench --nodes 200 --seconds 10
"$profdata" merge -o "$folder/counts.profdata" "$folder/counts"
[ -z "$counts_only" ] || exit 0
build "-Cprofile-use=$folder/counts.profdata"
cp "$built" "$folder/rcsim"
echo "built $folder/rcsim"
