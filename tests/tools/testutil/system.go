// Package testutil has small tools for the tests of any package: free ports, other operating systems, the search for
// a secret in a text, and benchmarks beside a busy application.
package testutil

import (
	"os"
	"os/exec"
	"runtime"
	"testing"
)

// NeedsUnix skips a test on Windows, and says what it lacks there.
func NeedsUnix(t testing.TB, what string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix: " + what)
	}
}

// Executable returns the file name of a program.
func Executable(name string) string {
	if runtime.GOOS == "windows" {
		return name + ".exe"
	}
	return name
}

const onlyFIPS = "fips140=only"

// IsFIPS reports whether RerunWithFIPS has started this process.
func IsFIPS() bool { return os.Getenv("GODEBUG") == onlyFIPS }

// RerunWithFIPS runs a test again in a process that allows only the cryptography of FIPS 140. env has more variables for it.
func RerunWithFIPS(t testing.TB, env ...string) {
	t.Helper()
	if runtime.GOOS == "windows" && runtime.GOARCH == "386" {
		t.Skip("Go has no FIPS mode here")
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$", "-test.timeout", "2m")
	cmd.Env = append(os.Environ(), append(env, "GODEBUG="+onlyFIPS)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("with %s: %v\n%s", onlyFIPS, err, out)
	}
}
