# packages/README.md has the steps that come before the tag.
name: release
on:
  push:
    tags: ['v*']
permissions:
  contents: read

jobs:
  tag:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - name: Cargo.toml names this version and this repository
        run: |
          for line in "version = \"${GITHUB_REF_NAME#v}\"" "repository = \"$GITHUB_SERVER_URL/$GITHUB_REPOSITORY\""; do
            grep -qxF "$line" Cargo.toml || { echo "::error file=Cargo.toml::expected $line" && exit 1; }
          done

  checks:
    needs: tag
    uses: ./.github/workflows/checks.yml
    with:
      long: true

  artifacts:
    needs: tag
    uses: ./.github/workflows/artifacts.yml

  publish:
    needs: [checks, artifacts]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - name: The image
        run: |
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          skopeo copy --all oci-archive:rcsim-image.tar "docker://ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
      - name: The release
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes rcsim-* SHA256SUMS
