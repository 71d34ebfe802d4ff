name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # From release.yml, which publishes the artifacts.

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.ref_type != 'tag' }}

env:
  RUSTUP_TOOLCHAIN: "1.100"

jobs:
  # Together these jobs run the stages of `cargo xtask test --with-services`. A test in xtask checks that.
  test:
    name: ${{ matrix.job }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - job: lint
            stages: --lints
          - job: rust
            stages: --only rust
          - job: api
            stages: --only api,web,docs,foreign,up
          - job: browser
            stages: --browser
          - job: services
            stages: --services
    env:
      CARGO_TARGET_DIR: ${{ github.workspace }}/target
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/sdk-toolchains
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.job }}
      - run: .ci/run ${{ matrix.stages }}

  # The README's commands, in a path with a space.
  macos:
    runs-on: macos-15
    timeout-minutes: 90
    defaults:
      run:
        working-directory: My Projects
    steps:
      - uses: actions/checkout@v5
        with:
          path: My Projects
      - uses: actions/setup-node@v5
        with:
          node-version: latest
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo xtask test --quick
      - name: Start the demo and fetch its first page
        run: |
          cargo xtask up > target/up.log &
          until grep 'Ctrl-C stops it' target/up.log; do kill -0 $!; sleep 1; done
          curl --fail --silent --show-error http://127.0.0.1:8080/
          kill $!
      - run: cargo build --workspace --bins --examples
      - run: target/debug/hubbub-bench quick --start --server target/debug/hubbub

  compat:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The previous release is built from history.
      - uses: ./.github/actions/sdk-toolchains
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - run: .ci/install
      - run: cargo xtask compat

  scylladb:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        version: ["6.2", "2025.1", "2026.1", "2026.2"] # The keyspace has tablets from 2025.4 on.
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
        run: cargo test --locked --workspace --test services -- cql::backup cql::release cql::recreated
      - if: failure()
        run: docker logs scylla

  grafana:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    env:
      COMPOSE_FILE: deploy/compose/compose.yaml
      COMPOSE_PROFILES: observability
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: docker compose up --detach
      - name: Open every dashboard in Grafana
        working-directory: web
        env:
          GRAFANA_URL: http://127.0.0.1:3000
          CHROMIUM: /usr/bin/google-chrome
        run: npm ci && npm exec --workspace=e2e -- vitest run grafana/load
      - if: failure()
        run: docker compose logs

  package:
    strategy:
      fail-fast: false
      matrix:
        arch: [amd64, arm64]
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    # Links against Debian 12's glibc, which is older than the runner's and is the one in the image.
    container: rust:1.100-bookworm
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component llvm-tools --no-self-update
      # Published binaries contain nothing from a cache.
      - if: github.ref_type != 'tag'
        uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.arch }}
      - run: cargo install --locked cargo-deb@3.8.0
      - run: cargo xtask dist
      - run: .github/scripts/release.sh package target/packages
      - name: Install the package and Chromium
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends ./target/packages/*.deb chromium chromium-headless-shell fonts-dejavu-core
      - name: Test the installed binary and its embedded client
        working-directory: web
        env:
          HUBBUB_BIN: /usr/bin/hubbub
        run: npm ci && npm exec --workspace=e2e -- vitest run --dir installed
      - uses: actions/upload-artifact@v7
        with:
          name: hubbub-linux-${{ matrix.arch }}
          if-no-files-found: error
          path: target/packages/

  sdks:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/sdk-toolchains
      - run: .github/scripts/pack-sdks.sh target/packages
      # The services job tests the npm packages and the wheel, but builds the Kotlin SDK together with its parent POM.
      - name: Install the jar alone, and resolve its dependencies
        working-directory: target/packages
        run: |
          jar=$(basename hubbub-*.jar .jar)
          mvn --batch-mode --quiet org.apache.maven.plugins:maven-install-plugin:3.2.0:install-file -Dfile="$jar.jar"
          mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.11.0:get -Dartifact="hubbub:hubbub:${jar#hubbub-}"
      - uses: actions/upload-artifact@v7
        with:
          name: hubbub-sdks
          if-no-files-found: error
          path: target/packages/

  image:
    needs: package
    strategy:
      fail-fast: false
      matrix:
        arch: [amd64, arm64]
        variant: [distroless, ffmpeg]
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 15
    env:
      IMAGE: hubbub:${{ matrix.arch }}${{ matrix.variant == 'ffmpeg' && '-ffmpeg' || '' }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v8
        with:
          name: hubbub-linux-${{ matrix.arch }}
          path: target/packages
      - name: Build the image from the packaged binary
        run: |
          mkdir -p target/server/data
          tar --extract --file target/packages/*.tar.gz --directory target/server hubbub hubbub-bench
          docker build --file deploy/Dockerfile --build-context server=target/server --provenance=false --tag "$IMAGE" \
            --build-arg VARIANT=${{ matrix.variant }} \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --label "org.opencontainers.image.revision=$GITHUB_SHA" .
      - run: .github/scripts/check-image.sh "$IMAGE"
      - run: docker run --rm --entrypoint hubbub-bench "$IMAGE" --version
      - if: matrix.variant == 'ffmpeg'
        run: docker run --rm --entrypoint ffmpeg "$IMAGE" -f lavfi -i testsrc=duration=1 -c:v libx264 -f null -
      - if: matrix.variant == 'ffmpeg'
        run: docker run --rm --entrypoint sh "$IMAGE" -c 'cd /data && vips black a.heic 64 64 && vips avg a.heic'
      - if: github.ref_type == 'tag'
        run: docker save --output target/image.tar "$IMAGE"
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.arch }}-${{ matrix.variant }}
          if-no-files-found: error
          path: target/image.tar
