// Package slow says which tests run. The switch is the variable PEERCACHE_TESTS.
//
//	not set  the everyday tests, which make test runs
//	slow     also those that call Test, and all Rounds
//	long     also those that call Long, at full size
//
// The scripts .ci/long and .ci/nightly choose a level for each package.
// With -short, go test also skips those that call NotShort or Programs.
package slow

import (
	"os"
	"testing"
)

// Switch is the name of the variable.
const Switch = "PEERCACHE_TESTS"

// NotShort skips a test that takes a second or more, if go test runs with -short.
func NotShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: run it without -short")
	}
}

// Test skips a test that is too slow for the everyday run, unless the switch is slow or long.
func Test(t testing.TB) {
	t.Helper()
	if level(t) == "" {
		t.Skip("slow: set " + Switch + "=slow")
	}
}

// Rounds returns how many seeds or repetitions a test runs: few in the everyday run, and otherwise all.
// CI may run only all, so a test that passes with all must pass with few.
func Rounds(few, all int) int {
	if os.Getenv(Switch) == "" {
		return few
	}
	return all
}

// Programs is NotShort for a test that starts other programs. The race detector does not see into
// those, so a build with it skips the test too. It calls UsesSources.
func Programs(t testing.TB) {
	t.Helper()
	NotShort(t)
	if race {
		t.Skip("starts programs: run it without -race")
	}
	UsesSources(t)
}

// Long skips a test that takes many seconds, unless the switch is long.
func Long(t testing.TB) {
	t.Helper()
	if level(t) != "long" {
		t.Skip("takes long: set " + Switch + "=long")
	}
}

// IsLong reports whether a test should run at its full size.
func IsLong() bool { return os.Getenv(Switch) == "long" }

// IsRace reports whether the race detector slows this process down.
func IsRace() bool { return race }

// level returns the switch. A misspelled one fails the test, which would otherwise be skipped unseen.
func level(t testing.TB) string {
	t.Helper()
	value := os.Getenv(Switch)
	if value != "" && value != "slow" && value != "long" {
		t.Fatalf("%s is %q: want slow, long or nothing", Switch, value)
	}
	return value
}
