# Checks that are too long for every push, or whose result can change without a commit. See docs/contribute/releasing.md.
name: Scheduled checks

on:
  schedule:
    - cron: "23 4 * * 1"
  workflow_dispatch:
    inputs:
      seed:
        description: Seed for the property tests (random if empty)
        type: string

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: "1.100"

jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The previous release is built from history.
      - uses: ./.github/actions/sdk-toolchains
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - name: Free disk space for the builds
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      # Power cuts and network faults need root.
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" .ci/run --all

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/sdk-toolchains
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo install --locked cargo-audit@0.23.0
      - run: pipx install pip-audit==2.10.1
      - run: .github/scripts/advisories.sh

  property-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - env:
          SEED: ${{ inputs.seed }}
        run: .github/scripts/property-tests.sh "$SEED"

  # CI builds the image from a prebuilt binary, which skips the Dockerfile's build stages.
  image-from-source:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
      - run: docker build --file deploy/Dockerfile --tag hubbub .
      - run: .github/scripts/check-image.sh hubbub
