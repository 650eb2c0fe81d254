#!/usr/bin/env bash
# Installs the packed plugin into a new shop in DIRECTORY/shop, and compiles the shop.
# DIRECTORY is an absolute path outside the checkout. Needs Go and Node.js 26 or newer.
#
#     install.sh DIRECTORY [PACKAGE...]
set -eu
e2e=$(cd "$(dirname "$0")" && pwd)
work=$1
shift

platform=$(node -p 'process.platform + "-" + process.arch')
"${MAKE:-make}" -C "$e2e/../../.." vendure-packages PLATFORMS="$platform" OUT="$work/packages"

mkdir "$work/shop"
cd "$work/shop"
cp -R "$e2e"/*.json "$e2e"/*.ts "$e2e/bench" "$e2e/cases" "$e2e/harness" "$e2e/shop" .
# Install scripts download programs, and the shop needs none of them.
npm ci --prefer-offline --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error
# npm reads the list of versions of the peer dependency, which is not in a fresh cache.
npm install --prefer-offline --no-save --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error "$work"/packages/*.tgz "$@"
node_modules/.bin/tsc
