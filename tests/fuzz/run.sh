#!/usr/bin/env bash
# Fuzzes one reader: tests/fuzz/run.sh TARGET [SECONDS [OPTIONS OF LIBFUZZER]]. Needs `cargo install --locked cargo-fuzz`.
# The first word of each line of seeds.txt is a target. Inputs that fail are saved in tests/fuzz/target/found.
# With --seeds alone, each target reads its seeds once, which needs no cargo-fuzz.
set -euo pipefail
cd "$(dirname "$0")/../.."
# The fuzzer uses the same versions of libraries as the product.
[ -e tests/fuzz/Cargo.lock ] || cp Cargo.lock tests/fuzz
if [ "$*" = --seeds ]; then
  while read -ra row; do
    find "${row[@]:1}" -type f -print0 | CARGO_PROFILE_DEV_OPT_LEVEL=0 \
      xargs -0 cargo run --quiet --manifest-path tests/fuzz/Cargo.toml --bin "${row[0]}" --
  done <tests/fuzz/seeds.txt
  exit
fi
target=${1:?name a target of tests/fuzz/seeds.txt}
read -ra seeds < <(sed -n "s/^$target //p" tests/fuzz/seeds.txt)
work=tests/fuzz/target
mkdir -p "$work/corpus/$target" "$work/found"
# Coverage needs options of a nightly compiler. Safe Rust needs no sanitizer.
RUSTC_BOOTSTRAP=1 exec cargo fuzz run --fuzz-dir tests/fuzz --dev --sanitizer none "$target" \
  "$work/corpus/$target" "${seeds[@]}" -- -max_total_time="${2:-600}" -max_len=4096 -timeout=60 \
  -artifact_prefix="$work/found/$target-" -print_final_stats=1 "${@:3}"
