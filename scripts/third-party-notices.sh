#!/usr/bin/env bash
# Writes the licence notices of what a build of rcsim links, for whoever passes that build on.
#
#   scripts/third-party-notices.sh FOLDER     writes LICENSE-CRATES and LICENSE-RUST.html there
#
# docs/catalogue/notices.md has the notices for rcsim's own code. Needs cargo-about 0.9.3 with its feature cli.
set -euo pipefail

folder=$(cd "${1:?name the folder for the notices}" && pwd)
cd "$(dirname "$0")/.."

cargo about generate --locked --fail --config packages/notices/about.toml \
  --manifest-path crates/cli/Cargo.toml --output-file "$folder/LICENSE-CRATES" packages/notices/about.hbs
cp "$(rustc --print sysroot)/share/doc/rust/COPYRIGHT-library.html" "$folder/LICENSE-RUST.html"
