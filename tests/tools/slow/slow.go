// Package slow says which tests run. The switch is the variable PEERCACHE_TESTS.
//
//	not set  every layer in a short form                make test, make stories
//	slow     also those that call Test                  make test-nightly
//	long     also those that call Long, at full size    make test-long, make test-nightly
//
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

// Test skips a test that is too slow for the short run, unless the switch is slow or long.
func Test(t testing.TB) {
	t.Helper()
	if level(t) == "" {
		t.Skip("slow: set " + Switch + "=slow")
	}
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
