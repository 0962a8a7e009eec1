name: nightly
on:
  schedule:
    - cron: 17 2 * * *
  workflow_dispatch:
permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml
    with:
      long: true

  artifacts:
    uses: ./.github/workflows/artifacts.yml

  # Other seeds every night. A few in 10,000 have an unexplained finding (docs/concepts/trust.md), so findings are kept for
  # whoever examines them, and only an error, a panic or a run that cannot be repeated fails the job.
  sweep:
    needs: artifacts
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: tar -xzf rcsim-x86_64-unknown-linux-gnu.tar.gz --strip-components 1
      - run: |
          code=0
          ./rcsim explore --seed $((GITHUB_RUN_NUMBER * 1000000)) --seeds 50000 --out found --format github || code=$?
          case $code in 0 | 1 | 3 | 5 | 6) ;; *) exit "$code" ;; esac
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: sweep
          path: found
