#!/usr/bin/env bash
# Builds rcsim for Windows with MinGW, and tests it under Wine with the Windows builds of Python, Node.js
# and PowerShell. It also type-checks the seeding of rcsim-tokio for macOS and for Microsoft's toolchain.
#
#   scripts/test-windows.sh             all steps
#   scripts/test-windows.sh STEP...     some of: tools build other_targets command_line packages tokio fingerprints
#
# Needs Debian on x86-64, rustup, micromamba, Python and npm. It installs Wine and MinGW with apt, Rust's targets with
# rustup, and all else in target/windows.
set -euo pipefail
cd "$(dirname "$0")/.."

root=$PWD
work=$root/target/windows
target=x86_64-pc-windows-gnu
built=$work/$target/release
prng=$work/wine/drive_c/windows/system32/bcryptprimitives.dll
export WINEPREFIX=$work/wine WINEDEBUG=-all WINEPATH="Z:$built;Z:$work/runtimes;Z:$work/powershell/powershell"
unset RCSIM_BINARY
export POWERSHELL_TELEMETRY_OPTOUT=1 POWERSHELL_UPDATECHECK=Off LC_ALL=C.UTF-8

conda_environment() {
  [ -d "$1" ] || CONDA_OVERRIDE_WIN=10 micromamba create -y -q -c conda-forge -p "$@"
}

tools() {
  local as_root=()
  [ "$(id -u)" -eq 0 ] || as_root=(sudo)
  if ! command -v wine >/dev/null || ! command -v x86_64-w64-mingw32-gcc >/dev/null; then
    "${as_root[@]}" apt-get update
    "${as_root[@]}" apt-get install -y --no-install-recommends gcc-mingw-w64-x86-64-win32 wine wine64
  fi
  rustup target add $target aarch64-apple-darwin x86_64-pc-windows-msvc
  conda_environment "$work/runtimes" --platform win-64 python=3.11 nodejs=22
  conda_environment "$work/powershell" --platform win-64 powershell=7.5
  [ -d "$WINEPREFIX" ] || WINEDLLOVERRIDES='mscoree,mshtml=' wine winecfg -v win10
  # Wine 8 lacks this library, which Rust's standard library imports.
  [ -e "$prng" ] || x86_64-w64-mingw32-gcc -shared -o "$prng" tests/windows/prng.c -ladvapi32
  [ -d "$work/tools" ] || python3 -m venv "$work/tools"
  pip install 'maturin==1.*' wheel
  # redis-py 8 sets keepalive options that Wine 8 refuses.
  pip install --upgrade --target "$work/runtimes/Lib/site-packages" --platform win_amd64 --python-version 3.11 \
    --only-binary :all: pip pytest colorama redis==6.4.0
}

pip() {
  "$work/tools/bin/pip" --quiet --disable-pip-version-check "$@" --no-compile
}

on_windows() {
  wine python "$root/tests/windows/console.py" "$@" </dev/null 2>&1 | cat
}

# Unoptimised, the fingerprints are too slow.
build() {
  cargo build --locked --target-dir "$work" --target $target \
    --release -p rcsim-cli -p rcsim-tokio --bin rcsim --test suite \
    --message-format json-render-diagnostics >"$work/build.json"
}

# Only the module, in a crate of its own: the whole crate needs Lua, and so the C compilers of these systems.
other_targets() {
  local crate=$work/entropy
  mkdir -p "$crate/src"
  cp -r crates/tokio/src/entropy* "$crate/src"
  cp Cargo.lock "$crate"
  echo 'mod entropy; fn main() { assert!(entropy::works()) }' >"$crate/src/main.rs"
  {
    printf '%s\n' '[workspace]' '[package]' 'name = "entropy"' 'edition = "2024"' '[dependencies]'
    grep -E '^(getrandom|libc|rand_chacha) = ' Cargo.toml
    sed -n 's/^windows-sys = /[dependencies.windows-sys]\nversion = /p' Cargo.toml
    grep '^features = ."Win32' crates/tokio/Cargo.toml
  } >"$crate/Cargo.toml"
  cargo clippy --quiet --target-dir "$work" --manifest-path "$crate/Cargo.toml" \
    --target aarch64-apple-darwin --target x86_64-pc-windows-msvc -- -D warnings
}

command_line() {
  # Git for Windows asks for CRLF by default. The build above has the files that such a clone gets.
  local embedded=crates/tools/doctor/src/input/collect.sh
  git -c core.autocrlf=true cat-file --filters ":$embedded" | cmp - $embedded
  on_windows python -B -m pytest -q --tb=short -p no:cacheprovider tests/windows
}

# The packages are packed here with the binary of `build`, and installed by pip and npm under Wine.
packages() (
  local project=$work/project metadata
  rm -rf "$project" && mkdir -p "$project"
  cd packages/python
  metadata=$("$work/tools/bin/maturin" pep517 write-dist-info --target $target --metadata-directory "$project/wheel" | tail -n 1)
  cp -r src/rcsim "$project/wheel"
  install -D -t "$project/wheel/${metadata%.dist-info}.data/scripts" "$built/rcsim.exe"
  x86_64-w64-mingw32-strip "$project"/wheel/*.data/scripts/rcsim.exe
  "$work/tools/bin/wheel" pack --dest-dir "$project" "$project/wheel"
  cp tests/test_{order_failover,lost_writes}.py "$project"

  export npm_config_audit=false npm_config_fund=false npm_config_update_notifier=false npm_config_loglevel=error
  cd ../npm
  [ -d node_modules ] || npm ci
  RCSIM_BINARY=$(echo "$project"/wheel/*.data/scripts/rcsim.exe) node build.mjs --target $target
  npm pack --ignore-scripts --pack-destination "$project"
  rm -r binaries/win32-x64
  cp tests/node/order-failover.test.mjs "$project"

  cd "$project"
  # Each package must find its own binary.
  WINEPATH=Z:$work/runtimes
  on_windows python -m pip install --quiet --no-index --force-reinstall --no-warn-script-location rcsim-*.whl
  on_windows python -m rcsim --version
  on_windows python -m pytest -q --tb=short test_*.py
  echo '{}' >package.json
  npm install ioredis@6
  on_windows npm install --offline rcsim-*.tgz
  on_windows node node_modules/rcsim/dist/command.js --version
  on_windows node --test order-failover.test.mjs
)

tokio() (
  cd crates/tokio
  on_windows "$(sed -n 's/.*"executable":"\([^"]*suite-[^"]*\)".*/\1/p' "$work/build.json")" --include-ignored \
    repetition:: double_payment its_finding_repeats --skip two_hundred
)

fingerprints() {
  nice scripts/check-fingerprints.sh wine "$built/rcsim.exe"
}

mkdir -p "$work"
[ $# -gt 0 ] || set -- tools build other_targets command_line packages tokio fingerprints
for step in "$@"; do
  echo "== $step (after $SECONDS s)"
  "$step"
done
