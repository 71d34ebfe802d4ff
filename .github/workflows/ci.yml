name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  RUSTUP_TOOLCHAIN: "1.95"
  CARGO_INCREMENTAL: "0"
  CARGO_TARGET_DIR: ${{ github.workspace }}/target

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # `cargo xtask compat` builds the previous release from history.
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - run: .ci/run
      - run: cargo xtask compat

  scylladb:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        version: ["6.2", "2025.1", "2026.1"]
    steps:
      - uses: actions/checkout@v5
      - name: Start ScyllaDB with default settings
        run: docker run --detach --name scylla --publish 127.0.0.1:9042:9042 scylladb/scylla:${{ matrix.version }} --smp 1 --memory 2G
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
      - run: cargo build --locked --workspace --bins
      - run: timeout 300 sh -c 'until docker exec scylla cqlsh -e "SELECT key FROM system.local"; do sleep 2; done'
      - name: Run the conformance checks
        env:
          HUBBUB_STORE_BACKEND: cql
          HUBBUB_CQL_CONTACT_POINTS: 127.0.0.1:9042
        run: |
          target/debug/hubbub schema migrate --replication 1
          target/debug/hubbub schema verify --deep
      - name: Test backups and the migration of a released keyspace
        env:
          HUBBUB_CQL: 127.0.0.1:9042
        run: cargo test --locked --workspace --test services -- cql::backup cql::release cql::duel cql::recreated
      - if: failure()
        run: docker logs scylla

  package:
    # An older glibc, so that the binary also runs on Debian 12.
    runs-on: ubuntu-22.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
      - run: cargo install --locked cargo-deb@3.8.0
      - run: cargo build --locked --release --bin hubbub
      - run: cargo deb --no-build
      - name: Test the binary and its embedded client
        working-directory: web
        env:
          HUBBUB_BIN: ${{ github.workspace }}/target/release/hubbub
        run: npm ci && npm exec --workspace=e2e -- vitest run --dir installed
      - uses: actions/upload-artifact@v5
        with:
          name: hubbub-linux-amd64
          if-no-files-found: error
          path: |
            target/release/hubbub
            target/debian/*.deb

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: docker build --file deploy/Dockerfile --tag hubbub .
      - name: Check that the image serves the client
        run: |
          docker run --detach --publish 127.0.0.1:8080:8080 hubbub
          curl --fail --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:8080/
