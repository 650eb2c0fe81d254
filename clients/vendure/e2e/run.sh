#!/usr/bin/env bash
# Installs the packed plugin into a shop outside the checkout, and runs the tests there.
# Needs Go, Node.js 26 or newer, PostgreSQL's server programs and ps.
# With PEERCACHE_TESTS=long it also needs MariaDB's server, and the commit of v0.15.0.
# Arguments go to node, such as --test-name-pattern=logout.
set -eu
e2e=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cd "$e2e/../../.."
platform=$(node -p 'process.platform + "-" + process.arch')
"${MAKE:-make}" vendure-packages PLATFORMS="$platform" OUT="$work/packages"
"${GO:-go}" build -o "$work/peercache" ./cmd/peercache

packages=("$work"/packages/*.tgz)
if [ "${PEERCACHE_TESTS:-}" = long ]; then
	mkdir "$work/released"
	git archive 532e9e99 | tar -x -C "$work/released"
	"${MAKE:-make}" -C "$work/released" vendure-packages PLATFORMS="$platform" OUT="$work/released/packages"
	packages+=("released-plugin@$work/released/packages/peercache-vendure-0.1.0.tgz")
	packages+=("released-node@$work/released/packages/peercache-vendure-$platform-0.1.0.tgz")
fi

mkdir "$work/shop"
cd "$work/shop"
cp -R "$e2e"/*.json "$e2e"/*.ts "$e2e/cases" "$e2e/harness" "$e2e/shop" .
# Install scripts download programs, and the shop needs none of them.
npm ci --prefer-offline --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error
# npm reads the list of versions of the peer dependency, which is not in a fresh cache.
npm install --prefer-offline --no-save --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error "${packages[@]}"
node_modules/.bin/tsc

# The tests keep all their files in TMPDIR. PostgreSQL may run as another user, who must get there.
chmod a+x "$work"
TMPDIR=$work PEERCACHE_PROGRAM=$work/peercache \
	node --enable-source-maps --test --test-concurrency=1 --test-reporter=spec "$@" dist/*.test.js
