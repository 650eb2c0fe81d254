#!/usr/bin/env bash
# Installs the packed plugin into a shop outside the checkout, and runs the tests there.
# Needs Go, Node.js 26 or newer, PostgreSQL's server programs and ps.
# Arguments go to node, such as --test-name-pattern=logout.
set -eu
e2e=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cd "$e2e/../../.."
"${MAKE:-make}" vendure-packages PLATFORMS="$(node -p 'process.platform + "-" + process.arch')" OUT="$work/packages"
"${GO:-go}" build -o "$work/peercache" ./cmd/peercache

mkdir "$work/shop"
cd "$work/shop"
cp -R "$e2e"/*.json "$e2e"/*.ts "$e2e/harness" "$e2e/shop" .
# Install scripts download programs, and the shop needs none of them.
npm ci --prefer-offline --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error
# npm reads the list of versions of the peer dependency, which is not in a fresh cache.
npm install --prefer-offline --no-save --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error "$work"/packages/*.tgz
node_modules/.bin/tsc

# The tests keep all their files in TMPDIR. PostgreSQL may run as another user, who must get there.
chmod a+x "$work"
TMPDIR=$work PEERCACHE_PROGRAM=$work/peercache \
	node --enable-source-maps --test --test-concurrency=1 --test-reporter=spec "$@" dist/*.test.js
