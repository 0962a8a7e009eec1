# Builds the files of a release, and tries them on every platform. They end up in the artifact `release`.
name: artifacts
on:
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
env:
  RUSTUP_TOOLCHAIN: '1.100'

jobs:
  # Each platform builds its own wheel, because a profile-guided build must run.
  wheel:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component llvm-tools
      - run: cargo install --locked --features cli cargo-about@0.9.3
      - run: scripts/release.sh --wheel
      - uses: actions/upload-artifact@v7
        with:
          name: wheel-${{ matrix.runner }}
          path: target/artifacts

  # With MinGW, like the build that scripts/test-windows.sh tests.
  windows-wheel:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - run: sudo apt-get update && sudo apt-get install -y gcc-mingw-w64-x86-64-win32
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target x86_64-pc-windows-gnu
      - run: cargo install --locked --features cli cargo-about@0.9.3
      - run: scripts/release.sh --wheel x86_64-pc-windows-gnu
      - uses: actions/upload-artifact@v7
        with:
          name: wheel-windows
          path: target/artifacts

  pack:
    needs: [wheel, windows-wheel]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v8
        with:
          pattern: wheel-*
          merge-multiple: true
          path: target/artifacts
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target wasm32-unknown-unknown
      - run: scripts/release.sh --pack
      - run: podman run --rm oci-archive:target/artifacts/rcsim-image.tar run lessons/kill-a-master
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: target/artifacts

  try:
    needs: pack
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: target/artifacts
      - run: scripts/try-release.sh
        shell: bash
