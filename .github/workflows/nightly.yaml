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
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container: golang:1-bookworm
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: make test-nightly
