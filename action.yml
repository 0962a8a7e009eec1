# For workflows of rcsim's users, once there is a release: packages/README.md.
name: Set up rcsim
description: Puts the rcsim command of this release on the PATH
runs:
  using: composite
  steps:
    - shell: bash
      run: '"$GITHUB_ACTION_PATH/scripts/download-release.sh" "$RUNNER_TEMP/rcsim" && echo "$RUNNER_TEMP/rcsim" >>"$GITHUB_PATH"'
