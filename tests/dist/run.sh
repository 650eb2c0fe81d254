#!/usr/bin/env bash
# Runs "make dist" for this machine's platform, and tests what it has built. The Debian package's content goes into
# a temporary folder, so this needs no root, and changes nothing on the machine.
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod a+rx "$work" # a test that root runs starts the program as another user

actionlint .github/workflows/*.yaml
compose=(docker compose)
command -v docker-compose >/dev/null && compose=(docker-compose)
APP_IMAGE=app PEERCACHE_SECRET=secret REDIS_PASSWORD=password "${compose[@]}" --file deploy/compose.yaml config --quiet

export VERSION=v0.0.1-test
"${MAKE:-make}" dist PLATFORMS="$(node -p 'process.platform + "-" + process.arch')"
dpkg-deb --extract dist/*.deb "$work/root"
PEERCACHE_DIST=$PWD/dist PEERCACHE_ROOT=$work/root "${GO:-go}" test -tags long -count=1 -v ./tests/dist

cd clients/compat
PEERCACHE_REQUIRE_ALL=1 PEERCACHE_PROGRAM=$work/root/usr/bin/peercache "${GO:-go}" test -count=1 -v -run TestMoveIn . | tee "$work/log"
grep -q '^--- PASS: TestMoveIn' "$work/log" || { echo "FAILED: TestMoveIn has not run" >&2; exit 1; }
