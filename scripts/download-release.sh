#!/usr/bin/env bash
# Unpacks this machine's archive of the release that Cargo.toml names, after checking its checksum. For action.yml.
#
#   scripts/download-release.sh FOLDER
set -euo pipefail

fail() {
  echo "error: $1" >&2
  exit 2
}

value_of() {
  sed -n "s/^$1 = \"\(.*\)\"/\1/p" "$(dirname "$0")/../Cargo.toml"
}

folder=${1:?name the folder for rcsim}
[ -n "$(value_of repository)" ] || fail 'Cargo.toml names no repository, so there is no release: use a released tag'
url=$(value_of repository)/releases/download/v$(value_of version)
case $(uname -sm) in
  'Linux x86_64' | 'Linux aarch64') archive=rcsim-$(uname -m)-unknown-linux-gnu.tar.gz ;;
  'Darwin x86_64') archive=rcsim-x86_64-apple-darwin.tar.gz ;;
  'Darwin arm64') archive=rcsim-aarch64-apple-darwin.tar.gz ;;
  MINGW*' x86_64') archive=rcsim-x86_64-pc-windows-gnu.tar.gz ;;
  *) fail "rcsim has no build for $(uname -sm): use Linux or macOS on x86-64 or arm64, or Windows on x86-64" ;;
esac

mkdir -p "$folder" && cd "$folder"
for file in SHA256SUMS "$archive"; do
  curl --fail --silent --show-error --location --retry 3 --remote-name "$url/$file" ||
    fail "cannot download $url/$file: check that this version has been released"
done
if command -v sha256sum >/dev/null; then sum=$(sha256sum "$archive"); else sum=$(shasum -a 256 "$archive"); fi
# On Windows, a star precedes the name.
grep -qxF "${sum%% *}  $archive" SHA256SUMS || fail "$archive does not match its checksum: download it again"
tar -xzf "$archive" --strip-components 1
rm "$archive" SHA256SUMS
./rcsim --version
