# Runs all checks: for each pull request, for main, and before a release is published.
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        job: [test, checks, simulator, replayed, long, upgrade, frameworks, vendure, clients, dist]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # .ci/run installs Debian's packages. Its tests create network namespaces, and build an image with Podman.
    container:
      image: golang:1-bookworm
      options: --init --privileged
      volumes: [/var/lib/containers]
    env:
      CHAOS_NEED_SPLIT: 1
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0, persist-credentials: false } # the upgrades need the released commits
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: mamba-org/setup-micromamba@v3
        with: { init-shell: none }
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cache/go-build
            /go/pkg/mod
          key: test-${{ matrix.job }}-${{ github.sha }}
          restore-keys: test-${{ matrix.job }}-
      - run: .ci/run ${{ matrix.job }}
