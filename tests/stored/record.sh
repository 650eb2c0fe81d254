#!/usr/bin/env bash
# Lets a release write its data directory to testdata/VERSION, which main.go explains.
#
#   tests/stored/record.sh VERSION COMMIT
set -euo pipefail
[ $# = 2 ] || { echo "want a version and its commit, such as v0.15.0 532e9e99" >&2; exit 2; }
version=$1 commit=$2
cd "$(dirname "$0")"
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

git -C ../.. archive "$commit" | tar -x -C "$tmp"
rm -rf "$tmp/tests/stored"
mkdir -p "$tmp/tests/stored"
for file in *.go; do
	since=$(sed -n 's,^// Since \(v[0-9.]*\)\.$,\1,p' "$file")
	if printf '%s\n' "$since" "$version" | sort -C -V; then cp "$file" "$tmp/tests/stored"; fi
done
"${GO:-go}" -C "$tmp" run -trimpath ./tests/stored -commit "$commit" -to "$PWD/testdata/$version"
