// Package slow keeps tests that take a second or more out of a plain "go test ./...".
package slow

import (
	"flag"
	"testing"
)

// Test skips t unless the flag -run has selected it. make test selects all tests with "-run .".
func Test(t *testing.T) {
	t.Helper()
	if flag.Lookup("test.run").Value.String() == "" {
		t.Skip("slow: select it with -run, or run make test")
	}
}
