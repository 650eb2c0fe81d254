#!/usr/bin/env bash
# Installs the packed plugin into a shop outside the checkout, and runs the tests there.
# Needs Go, Node.js 26 or newer, PostgreSQL's server programs and ps.
#
#     run.sh [--long] [ARGUMENT...]
#
# --long adds the nightly tests: other databases, a rolling deploy and a soak. They need MariaDB's server, and the
# commit of v0.16.0. The other arguments go to node, such as --test-name-pattern=logout.
set -eu
long=false
if [ "${1:-}" = --long ]; then
	long=true
	shift
fi
e2e=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cd "$e2e/../../.."
"${GO:-go}" build -o "$work/peercache" ./cmd/peercache

packages=()
if "$long"; then
	platform=$(node -p 'process.platform + "-" + process.arch')
	mkdir "$work/released"
	git archive 61cb0ad6 | tar -x -C "$work/released"
	"${MAKE:-make}" -C "$work/released" vendure-packages PLATFORMS="$platform" OUT="$work/released/packages"
	packages+=("released-plugin@$work/released/packages/peercache-vendure-0.1.0.tgz")
	packages+=("released-node@$work/released/packages/peercache-vendure-$platform-0.1.0.tgz")
fi

"$e2e/install.sh" "$work" ${packages[@]+"${packages[@]}"}
cd "$work/shop"

# The tests keep all their files in TMPDIR. PostgreSQL may run as another user, who must get there.
chmod a+x "$work"
TMPDIR=$work LONG_RUN=$long PEERCACHE_PROGRAM=$work/peercache \
	node --enable-source-maps --test --test-concurrency=1 --test-reporter=spec "$@" dist/*.test.js
