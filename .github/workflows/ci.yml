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
      # Chromium needs more shared memory than the default, and tests run programs from it. `--init` reaps the
      # processes that tests kill.
      options: --tmpfs /dev/shm:rw,exec,size=5g --init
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
      - uses: actions/checkout@v7
        with:
          # The stage `compat` compares its lists with the commits of the releases.
          fetch-depth: 0
      - run: rustup component add clippy rustfmt
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.name }}
      - uses: actions/setup-node@v7
        with:
          # Debian's version is too old for the OpenID provider of the console's tests.
          node-version: 26
      - uses: taiki-e/install-action@v2
        with:
          # xtask would build these from source.
          tool: cargo-nextest@0.9,cargo-deny@0.19
      - run: cargo xtask test --only "$STAGES"
        env:
          STAGES: ${{ matrix.stages }}

  # This job has no cache, because it shows what happens on a fresh machine.
  without-programs:
    name: with only Rust and a C compiler
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: rust:1.100.1-slim-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
      - run: rustup component add clippy rustfmt
      - run: useradd --create-home stranger && chown -R stranger . "$CARGO_HOME"
      - run: runuser -u stranger -- cargo test --locked
      - run: runuser -u stranger -- cargo xtask test --quick

  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: rust:1.100.1-bookworm
    outputs:
      address: ${{ steps.address.outputs.address }}
    steps:
      - uses: actions/checkout@v7
      - uses: Swatinem/rust-cache@v2
      - uses: taiki-e/install-action@v2
        with:
          tool: mdbook@0.5
      - run: cargo xtask site
      - id: address
        run: sed -n 's/^documentation = "\(.*\)"$/address=\1/p' Cargo.toml >> "$GITHUB_OUTPUT"
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/site

  publish-site:
    name: publish the site
    needs: [check, site]
    # Nothing is published until Cargo.toml has the site's address.
    if: github.ref == 'refs/heads/main' && github.event_name != 'schedule' && needs.site.outputs.address != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ needs.site.outputs.address }}
    steps:
      - uses: actions/deploy-pages@v5

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: rust:1.100.1-bookworm
    steps:
      - uses: actions/checkout@v7
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny@0.19
      - run: cargo deny --locked check advisories
