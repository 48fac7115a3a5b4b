# The checks of `cargo xtask test`, as parallel jobs. They run as root on Debian, where xtask installs what they need.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  # New advisories appear without any change here.
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      # The version of rust-toolchain.toml.
      image: rust:1.100.1-bookworm
      # Chromium needs more shared memory than the default, and `--init` reaps the processes that tests kill.
      options: --shm-size=5g --init
    strategy:
      fail-fast: false
      matrix:
        # A test in xtask checks that each stage of the default check is listed once.
        include:
          - name: lints
            stages: format,dependencies,book
          - name: tests
            stages: build,tests,doctests,example
          - name: earlier releases
            stages: public items,compat
          - name: tutorial
            stages: tutorial
    steps:
      - uses: actions/checkout@v4
        with:
          # The stage `compat` compares its lists with the commits of the releases.
          fetch-depth: 0
      - run: rustup component add clippy rustfmt
      - uses: actions/setup-node@v4
        with:
          # Debian's version is too old for the OpenID provider of the console's tests.
          node-version: 26
      - uses: taiki-e/install-action@v2
        with:
          # xtask would build these from source.
          tool: cargo-nextest@0.9,cargo-deny@0.19,mdbook@0.5
      - run: cargo xtask test --only "$STAGES"
        env:
          STAGES: ${{ matrix.stages }}

  without-programs:
    name: with only Rust and a C compiler
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: rust:1.100.1-slim-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v4
      - run: rustup component add clippy rustfmt
      - run: useradd --create-home stranger && chown -R stranger . "$CARGO_HOME"
      - run: runuser -u stranger -- cargo test --locked
      - run: runuser -u stranger -- cargo xtask test --quick

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: rust:1.100.1-bookworm
    steps:
      - uses: actions/checkout@v4
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny@0.19
      - run: cargo deny --locked check advisories
