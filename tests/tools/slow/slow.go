// Package slow is the one switch that says which tests run: the variable PEERCACHE_TESTS.
//
//	not set  the quick tests                            go test ./...
//	slow     also those that call Test or Programs      make test
//	long     also those that call Long, at full size    make test-long
package slow

import (
	"os"
	"testing"
)

// Switch is the name of the variable.
const Switch = "PEERCACHE_TESTS"

// Test skips a test that takes a second or more, unless the switch is slow or long.
func Test(t testing.TB) {
	t.Helper()
	if level(t) == "" {
		t.Skip("slow: set " + Switch + "=slow")
	}
}

// Programs is Test for a test that starts other programs. The race detector does not see into
// those, so a build with it skips the test too.
func Programs(t testing.TB) {
	t.Helper()
	Test(t)
	if race {
		t.Skip("starts programs: run it without -race")
	}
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

// level returns the switch. A misspelled one fails the test, which would otherwise be skipped unseen.
func level(t testing.TB) string {
	t.Helper()
	value := os.Getenv(Switch)
	if value != "" && value != "slow" && value != "long" {
		t.Fatalf("%s is %q: want slow, long or nothing", Switch, value)
	}
	return value
}
