name: change
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: change-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  # .ci/run covers Linux on x86-64.
  platforms:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04-arm, macos-15, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - run: cargo build --locked --release -p rcsim-cli
      - run: scripts/check-fingerprints.sh target/release/rcsim
      - name: Cases of rcsim-tokio repeat and shrink
        run: >-
          cargo test --locked -p rcsim-tokio --test suite -- --include-ignored
          repetition:: double_payment its_finding_repeats --skip two_hundred
      - if: runner.os == 'Windows'
        run: python -m pip install pytest && PATH=$PWD/target/release:$PATH python -m pytest tests/windows
