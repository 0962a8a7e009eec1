# .ci/run, on the Debian that it is developed on. The other workflows call this one.
name: checks
on:
  workflow_call:
    inputs:
      long:
        description: Run the long form
        type: boolean
        default: false
permissions:
  contents: read

jobs:
  ci-run:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: rust:1.100-bookworm
      # Tests make network namespaces, and server binaries run without address randomisation.
      options: --privileged
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
        env:
          RCSIM_LONG: ${{ inputs.long && '1' || '' }}
