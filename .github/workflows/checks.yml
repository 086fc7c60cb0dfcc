name: Checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  ci:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        node: ['26', '26.0.0'] # the image's Node, and the oldest that is supported
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: sudo apt-get update # .ci/run unpacks etcd and promtool from the package lists
      - run: .ci/run

  laptops:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - run: npm test
      - name: Run the README's first program
        run: node tools/jest/run.mjs --runTestsByPath e2e/readme/first-program.test.mjs

  suites:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      long: ${{ steps.list.outputs.long }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: |
          node --input-type=module >> "$GITHUB_OUTPUT" <<'END'
          import { tiers } from './tools/jest/suites.mjs';
          const onDebian = ['large', 'programs']; // the job `debian` runs these
          const others = [...tiers.gate, ...tiers.nightly].filter((suite) => !onDebian.includes(suite));
          console.log('long=' + JSON.stringify(others));
          END

  long:
    needs: suites
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.suites.outputs.long) }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the released commits are built
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
      - name: Install the programs of the network test and the benchmarks
        run: |
          sudo apt-get update
          sudo apt-get install --yes iproute2 nftables dnsmasq-base nghttp2-client etcd-server etcd-client redis-server
          sudo apt-get install --yes golang-go golang-github-hashicorp-raft-dev golang-github-hashicorp-raft-boltdb-dev
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install WebKit, beside the runner's Chrome and Firefox
        if: matrix.suite == 'browser'
        run: sudo apt-get install --yes webkit2gtk-driver xvfb
      - name: Install a real terminal, and the shells whose completion is tested
        if: matrix.suite == 'processes'
        run: sudo apt-get install --yes xterm xvfb zsh fish
      - name: Install PostgreSQL, and put its programs on the PATH
        if: matrix.suite == 'benchmarks'
        run: |
          sudo apt-get install --yes postgresql
          printf '%s\n' /usr/lib/postgresql/*/bin >> "$GITHUB_PATH"
      - run: npm run test:long -- ${{ matrix.suite }}

  # `large` compares the store with Debian 12's etcd, and `programs` takes packages from Debian's mirror.
  debian:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: node:26-bookworm
      options: --init --privileged # the tests of full disks mount file systems
    strategy:
      fail-fast: false
      matrix:
        suite: [large, programs]
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install --yes etcd-server etcd-client
      - run: npm run test:long -- ${{ matrix.suite }}

  search:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # some clusters begin on the last release, which is built
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - name: Install the programs of the test of packet loss
        run: |
          sudo apt-get update
          sudo apt-get install --yes iproute2 nftables
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: npm run test:long -- seeds
        env:
          MINUTES: 120
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: schedules
          path: .nx/schedules
          include-hidden-files: true
          if-no-files-found: ignore
