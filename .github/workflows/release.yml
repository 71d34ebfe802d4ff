# Publishes what ci.yml builds and tests. See docs/contribute/releasing.md.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash # Unlike the default, this sets pipefail.

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
      - run: .github/scripts/release.sh check "$GITHUB_REF_NAME"
      - name: Refuse to replace a published release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          if gh release view "$GITHUB_REF_NAME"; then
            echo "$GITHUB_REF_NAME is already published; release a new version instead" >&2
            exit 1
          fi

  ci:
    needs: check
    uses: ./.github/workflows/ci.yml

  # The only job that can write. It compiles nothing and uses only GitHub's own actions.
  publish:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # All tags, to decide whether this version is the latest.
          persist-credentials: false
      - id: release
        run: .github/scripts/release.sh check "$GITHUB_REF_NAME" | tee -a "$GITHUB_OUTPUT"
      - run: .github/scripts/release.sh notes "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME" >"$RUNNER_TEMP/notes.md"
      - uses: actions/download-artifact@v8
        with:
          pattern: hubbub-* # The server for each architecture, and the SDKs.
          merge-multiple: true
          path: target/packages
      - uses: actions/download-artifact@v8
        with:
          pattern: image-*
          path: target/images
      - name: Push the images
        env:
          GH_TOKEN: ${{ github.token }}
          IMAGE: ghcr.io/${{ github.repository }}
          VERSION: ${{ steps.release.outputs.version }}
          LATEST: ${{ steps.release.outputs.latest }}
        run: |
          for file in target/images/*/image.tar; do docker load --input "$file"; done
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          .github/scripts/push-image.sh "$IMAGE" "$VERSION" "$LATEST" | tee "target/packages/hubbub-$VERSION-image.txt"
          .github/scripts/push-image.sh "$IMAGE" "$VERSION" "$LATEST" ffmpeg | tee "target/packages/hubbub-$VERSION-ffmpeg-image.txt"
      - run: .github/scripts/release.sh checksums target/packages
      # Last, so that a release is visible only when it is complete and a failed job can be rerun.
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          VERSION: ${{ steps.release.outputs.version }}
          PRERELEASE: ${{ steps.release.outputs.prerelease }}
          LATEST: ${{ steps.release.outputs.latest }}
        run: |
          gh release create "$GITHUB_REF_NAME" target/packages/* --verify-tag --title "Hubbub $VERSION" \
            --notes-file "$RUNNER_TEMP/notes.md" --prerelease="$PRERELEASE" --latest="$LATEST"
