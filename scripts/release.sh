#!/usr/bin/env bash
# Builds the files of a release into target/artifacts, and publishes nothing.
#
#   scripts/release.sh [TARGET...]           everything, for these Rust targets (default: this machine's)
#   scripts/release.sh --wheel [TARGET...]   only the wheels
#   scripts/release.sh --pack                everything else, from the wheels in target/artifacts
#
# Archive, npm package and image take their binary from the wheel, so each platform has one binary. It is
# profile-guided only for this machine's own target, because the first build must run.
#
# Needs rustup's llvm-tools, the targets and wasm32-unknown-unknown, Python, Node.js, cargo-about, and buildah for the
# image. Windows needs Debian's gcc-mingw-w64-x86-64-win32. It installs its other tools.
# RCSIM_PROFILE names another Cargo profile than dist, for a quick trial. RCSIM_BASE_IMAGE replaces the image's base.
# RCSIM_LAB names a file of `cargo xtask lab` to pack instead of building one.
set -euo pipefail
cd "$(dirname "$0")/.."

root=$PWD
out=$root/target/artifacts
tools=$root/target/release-tools
work=$root/target/release-work
profile=${RCSIM_PROFILE:-dist}
version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)
repository=$(sed -n 's/^repository = "\(.*\)"/\1/p' Cargo.toml)
export PATH=$tools/bin:$PATH

# Each Rust target with a pattern for its wheel's platform, its folder in the npm package, and its image's platform.
platforms='x86_64-unknown-linux-gnu manylinux*x86_64 linux-x64 linux/amd64
aarch64-unknown-linux-gnu manylinux*aarch64 linux-arm64 linux/arm64
x86_64-apple-darwin macosx*x86_64 darwin-x64
aarch64-apple-darwin macosx*arm64 darwin-arm64
x86_64-pc-windows-gnu win_amd64 win32-x64'

fail() {
  echo "error: $1" >&2
  exit 2
}

need() {
  command -v "$1" >/dev/null || fail "cannot find $1: install it, and run this again"
}

install_tools() {
  need python3
  [ -x "$tools/bin/pip" ] || python3 -m venv "$tools"
  pip install --quiet --disable-pip-version-check maturin==1.17.2 ziglang==0.17.1
}

# Prints a package's README for a registry, where relative links break. Without a repository they become plain text.
registry_readme() {
  local link='\1'
  [ -z "$repository" ] || link="[\\1]($repository/blob/v$version/\\2)"
  sed -E "s|\[([^]]*)\]\(\.\./\.\./([^)]*)\)|$link|g" "$1"
}

# maturin takes the README only from the package's folder, so that one is replaced meanwhile.
run_maturin() (
  cd packages/python
  cp -p README.md "$tools/README.md"
  trap 'cp -p "$tools/README.md" README.md' EXIT
  registry_readme "$tools/README.md" >README.md
  maturin "$@"
)

check_target() {
  cut -d ' ' -f 1 <<<"$platforms" | grep -qxF -- "$1" ||
    fail "rcsim is not released for $1, only for $(cut -d ' ' -f 1 <<<"$platforms" | xargs)"
  [ -d "$(rustc --print target-libdir --target "$1")" ] || fail "Rust lacks $1: run 'rustup target add $1'"
  [[ $1 != *-windows-* ]] || need x86_64-w64-mingw32-gcc
}

build_wheel() {
  local target=$1 flags='' options=()
  if [ "$target" = "$host" ] && [ "$profile" = dist ]; then
    # Not maturin's --pgo: Zig cannot link the build that counts.
    scripts/build-pgo.sh --counts-only
    flags=-Cprofile-use=$root/target/pgo/counts.profdata
  else
    echo "note: the binary for $target is not profile-guided" >&2
  fi
  case $target in
    # Zig links against glibc 2.28, whichever this machine has. The driver needs memfd_create, which came with 2.27.
    *-linux-*) options=(--zig --compatibility manylinux_2_28) ;;
    *-windows-*) cp /usr/share/doc/mingw-w64-common/copyright packages/python/LICENSE-MINGW ;;
    *) [ "$(uname)" = Darwin ] || options=(--zig) ;;
  esac
  CARGO_ENCODED_RUSTFLAGS=$flags run_maturin build --locked --profile "$profile" --target "$target" --out "$out" \
    ${options[@]+"${options[@]}"}
  rm -f packages/python/LICENSE-MINGW
}

build_wheels() {
  local target
  host=$(rustc --print host-tuple)
  for target in "${@:-$host}"; do check_target "$target"; done
  need cargo-about
  install_tools
  # maturin takes licence files only from the package's folder.
  trap 'rm -f "$root"/packages/python/LICENSE-{CRATES,MINGW,RUST.html,ZIG}' EXIT
  scripts/third-party-notices.sh packages/python
  python -c 'import importlib.resources as r; print((r.files("ziglang") / "LICENSE").read_text())' \
    >packages/python/LICENSE-ZIG
  for target in "${@:-$host}"; do build_wheel "$target"; done
}

# Unpacks a wheel into the folder that becomes its archive.
pack_archive() {
  local wheel=$1 name=rcsim-$2
  python3 -m zipfile -e "$wheel" "$work/wheel-$2"
  mkdir "$work/$name"
  install -m 755 "$work/wheel-$2"/rcsim-*.data/scripts/rcsim* "$work/$name"
  cp "$work/wheel-$2"/rcsim-*.dist-info/licenses/* scripts/cluster-bus.lua "$work/$name"
  tar -C "$work" --owner 0 --group 0 -czf "$out/$name.tar.gz" "$name"
}

# In a copy, so that binaries of earlier builds stay out.
begin_npm_package() {
  mkdir "$work/npm"
  cp -r packages/npm/{.npmrc,package.json,package-lock.json,tsconfig.json,src} "$work/npm"
  registry_readme packages/npm/README.md >"$work/npm/README.md"
}

finish_npm_package() (
  cd "$work/npm"
  [ "$(npm pkg get version)" = "\"$version\"" ] || fail "set the version in packages/npm/package.json to $version"
  [ -z "$repository" ] || npm pkg set "repository.url=git+$repository.git" repository.directory=packages/npm
  npm ci --no-audit --no-fund --loglevel error
  npx tsc
  npm pack --ignore-scripts --loglevel error --pack-destination "$out"
)

# The lab contains the simulator, so it carries the same notices.
pack_lab() {
  [ -n "${RCSIM_LAB:-}" ] || cargo xtask lab --out "$work/lab.html"
  {
    cat "${RCSIM_LAB:-$work/lab.html}"
    echo '<template id="licences">'
    sed 's/&/\&amp;/g; s/</\&lt;/g' "$work/npm"/LICENSE-*
    echo '</template>'
  } >"$out/rcsim-lab.html"
}

# One OCI archive with an image for each of these platforms, separated by commas.
pack_image() {
  local list=localhost/rcsim-release
  buildah manifest rm "$list" >/dev/null 2>&1 || true
  buildah build --quiet --manifest "$list" --platform "$1" --file packages/image/Containerfile \
    ${RCSIM_BASE_IMAGE:+--build-arg "BASE=$RCSIM_BASE_IMAGE"} --label "org.opencontainers.image.version=$version" \
    ${repository:+--label "org.opencontainers.image.source=$repository"} "$work/image"
  buildah manifest push --quiet --all --rm "$list" "oci-archive:$out/rcsim-image.tar:rcsim:$version"
}

pack() {
  local target pattern npm_folder image_platform wheel images=''
  compgen -G "$out/rcsim-$version-*.whl" >/dev/null || fail "$out has no wheel of $version: run this without --pack"
  rm -rf "$work" && mkdir -p "$work"
  begin_npm_package
  while read -r target pattern npm_folder image_platform; do
    wheel=$(compgen -G "$out/rcsim-$version-*$pattern.whl") || continue
    pack_archive "$wheel" "$target"
    mkdir -p "$work/npm/binaries/$npm_folder"
    cp "$work/rcsim-$target"/rcsim* "$work/npm/binaries/$npm_folder"
    cp "$work/rcsim-$target"/LICENSE-* "$work/npm"
    [ -n "$image_platform" ] || continue
    mkdir -p "$work/image/linux"
    cp -r "$work/rcsim-$target" "$work/image/$image_platform"
    images+=${images:+,}$image_platform
  done <<<"$platforms"
  finish_npm_package
  pack_lab
  [ -z "$images" ] || pack_image "$images"
  install_tools
  run_maturin sdist --out "$out" >"$work/sdist.txt" 2>&1 || fail "see $work/sdist.txt"
  (cd "$out" && shasum -a 256 rcsim-* | tee SHA256SUMS)
}

# Before the long builds.
need_for_packing() {
  need npm
  [[ $* != *linux* ]] || need buildah
}

case ${1:-} in
  --wheel) build_wheels "${@:2}" ;;
  --pack)
    need_for_packing "$out"/*
    pack
    ;;
  -*) fail "unknown option $1; the head of scripts/release.sh shows the usage" ;;
  *)
    need_for_packing "${@:-$(rustc --print host-tuple)}"
    rm -rf "$out"
    build_wheels "$@"
    pack
    ;;
esac
