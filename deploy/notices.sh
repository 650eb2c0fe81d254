#!/usr/bin/env bash
# Prints the licences and notices of all that is linked into the given programs, for any of the released systems.
# Whoever passes a program on must pass these on too.
#
#	deploy/notices.sh ./cmd/peercache >THIRD-PARTY
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C
go=${GO:-go}

# packages prints a line for each linked package of another module: the module, its folder, and the package's folder.
packages() {
	local format='{{with .Module}}{{if not .Main}}{{printf "%s@%s\t%s\t%s" .Path .Version .Dir $.Dir}}{{end}}{{end}}'
	for system in linux darwin windows; do
		GOOS=$system CGO_ENABLED=0 "$go" list -deps -f "$format" "$@" || return
	done
}

# terms prints the files with the terms of a module. A package may have its own, if it was copied from elsewhere.
terms() {
	while IFS=$'\t' read -r module root folder; do
		while [[ $module == "$1" && $folder == "$root"* ]]; do
			for file in "$folder"/{LICEN[CS]E,COPYING,NOTICE,PATENTS}{,.txt,.md}; do
				if [ -f "$file" ]; then echo "$file"; fi
			done
			folder=${folder%[/\\]*}
		done
	done <<<"$linked" | sort -u
}

linked=$(packages "$@" | sort -u)
echo "This program contains the following software. \"go mod download MODULE@VERSION\" gets the source of a module."
printf '\n==== Go ====\n\n'
cat "$("$go" env GOROOT)/LICENSE"
for module in $(cut -f 1 <<<"$linked" | uniq); do
	files=$(terms "$module")
	[ -n "$files" ] || { echo "notices.sh: $module has no file with its licence" >&2; exit 1; }
	printf '\n==== %s ====\n' "$module"
	while read -r file; do
		echo
		cat "$file"
	done <<<"$files"
done
