# Runs what takes too long for each change.
name: nightly

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    strategy:
      fail-fast: false
      matrix:
        job: [clusters, seeds, search, mistakes, race, upgrade, vendure, fuzz, others]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container: golang:1-bookworm
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false } # the upgrades need the released commits
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cache/go-build
            /go/pkg/mod
          key: nightly-${{ matrix.job }}-${{ github.sha }}
          restore-keys: nightly-${{ matrix.job }}-
      - if: matrix.job == 'upgrade' || matrix.job == 'race'
        run: apt-get update && apt-get install -y --no-install-recommends postgresql
      - if: matrix.job == 'vendure'
        run: apt-get update && apt-get install -y --no-install-recommends postgresql mariadb-server-core procps
      - if: matrix.job == 'vendure'
        uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: .ci/nightly ${{ matrix.job }}

  # The README's commands for a machine without make.
  other-systems:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-latest, macos-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - uses: actions/setup-go@v7
        with: { go-version: stable }
      - run: go run ./tests/demo
      - run: go test ./...
      # The long tests of what depends on the system: memory, files, sockets and processes.
      - run: go test -tags long -timeout 30m ./cache ./cmd/... ./gossip ./internal/node/state/datadir ./internal/wire ./redisfront/...
