name: Checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
    inputs:
      before-release:
        description: Also run the checks that a night leaves out
        type: boolean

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
        node: ['24', '20.19.0'] # the image's Node, and the oldest that is supported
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
          node-version: 24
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
          console.log('long=' + JSON.stringify(tiers.long));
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
          node-version: 24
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
      - name: Install a real terminal
        if: matrix.suite == 'processes'
        run: sudo apt-get install --yes xterm xvfb
      - run: npm run test:long -- ${{ matrix.suite }} ${{ inputs.before-release && '--before-release' || '' }}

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
          node-version: 24
          cache: npm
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
