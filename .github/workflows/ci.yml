name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # .ci/run installs Debian packages as root. The tests mount small file systems, keep
    # their files in /dev/shm, and need an init process that reaps orphans.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --tmpfs /dev/shm:rw,exec,size=8g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6 # for the tests with Zowe CLI
        with:
          node-version: "26"
      - uses: actions/cache@v5
        with:
          key: ci-${{ hashFiles('**/go.sum', '.ci/steps') }}
          path: |
            /go/pkg/mod
            ~/.cache/go-build
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run

  # The test command of the README, and all test scripts. The other integration tests need Linux.
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
      - run: go test ./...
      - run: go test -timeout 30m ./tests/... -run TestScripts
        env:
          MQHK_INTEGRATION: 1
