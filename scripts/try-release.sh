#!/usr/bin/env bash
# Tries the files of a release as their users do: each in an empty folder, and without Rust.
#
#   scripts/try-release.sh [FOLDER]     default: target/artifacts
#
# The archive, the wheel and the npm package each run the first example, and the packages also the test of the guide
# "Test your application through a failover". The archive's binary must give the golden fingerprints.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
files=$(cd "${1:-$root/target/artifacts}" && pwd)
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
unset RCSIM_BINARY
export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error PIP_DISABLE_PIP_VERSION_CHECK=1

python=python3 programs=venv/bin checksum=(sha256sum)
case $(uname) in
  Darwin) target=$(uname -m | sed s/arm64/aarch64/)-apple-darwin checksum=(shasum -a 256) ;;
  MINGW*) target=x86_64-pc-windows-gnu python=python programs=venv/Scripts ;;
  *) target=$(uname -m)-unknown-linux-gnu ;;
esac

mkdir "$place"/{no-rust,archive,python,npm}
for program in cargo rustc; do ln -s /usr/bin/false "$place/no-rust/$program"; done
export PATH=$place/no-rust:$PATH

first_example() {
  "$@" run lessons/kill-a-master | grep '^verdict: passed'
}

has_notices() {
  for notice in MIT APACHE NOTICES CRATES RUST.html ZIG; do
    [ -s "$1/LICENSE-$notice" ] || { echo "$1 lacks LICENSE-$notice" >&2 && exit 1; }
  done
}

echo '== checksums'
(cd "$files" && "${checksum[@]}" -c SHA256SUMS)

echo '== the lab'
for part in embedded-lab.wasm licences; do
  grep -qF "id=\"$part\"" "$files/rcsim-lab.html" || { echo "rcsim-lab.html lacks its part $part" >&2 && exit 1; }
done

echo '== the archive'
cd "$place/archive"
tar -xzf "$files/rcsim-$target.tar.gz"
has_notices "rcsim-$target"
first_example "rcsim-$target/rcsim"
"$root/scripts/check-fingerprints.sh" "rcsim-$target/rcsim"

echo '== the wheel'
cd "$place/python"
"$python" -m venv venv
"$programs/pip" install --quiet --no-index --only-binary :all: --find-links "$files" rcsim
"$programs/pip" install --quiet pytest redis
has_notices "$(find venv -name 'rcsim-*.dist-info')/licenses"
first_example "$programs/rcsim"
cp "$root/packages/python/tests/test_order_failover.py" .
"$programs/pytest" --quiet

echo '== the npm package'
cd "$place/npm"
npm init --yes >/dev/null
npm install --save-dev "$files"/rcsim-*.tgz ioredis
has_notices node_modules/rcsim
first_example npx --no-install rcsim
cp "$root/packages/npm/tests/node/order-failover.test.mjs" .
node --test

echo 'all files work'
