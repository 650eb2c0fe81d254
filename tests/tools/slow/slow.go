// Package slow tells a test at which level it runs. The only switch is the build tag "long".
//
// A long test belongs in a file with that tag, so that the quick run does not compile it. This package is for a test
// that runs at both levels, with other sizes.
package slow

import "testing"

// IsLong reports whether a test should run at its full size.
func IsLong() bool { return long }

// Rounds returns how many seeds or repetitions a test runs: few at the quick level, and all at the long one.
func Rounds(few, all int) int {
	if long {
		return all
	}
	return few
}

// Programs begins a test that starts other programs. The race detector does not see into
// those, so a build with it skips the test. It calls UsesSources.
func Programs(t testing.TB) {
	t.Helper()
	if race {
		t.Skip("starts programs: run it without -race")
	}
	UsesSources(t)
}

// IsRace reports whether the race detector slows this process down.
func IsRace() bool { return race }
