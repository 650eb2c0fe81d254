// Package found shows that a test finds a deliberate mistake. Each check names the violation that it expects, as a
// regular expression, because a test that fails for another reason says nothing about the rule.
package found

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

const inChild = "PEERCACHE_TEST_MISTAKEN"

// Has reports whether one of the errors is the violation.
func Has(reported []string, violation string) bool {
	return violation != "" && slices.ContainsFunc(reported, regexp.MustCompile(violation).MatchString)
}

// Among fails unless the violation is among the errors that were reported with the mistake.
func Among(t testing.TB, mistake string, reported []string, violation string) {
	t.Helper()
	if !Has(reported, violation) {
		t.Errorf("with the mistake %s, none of %d errors is %q:\n%.2000s", mistake, len(reported), violation, strings.Join(reported, "\n"))
	}
}

// By fails unless test fails with the mistake, and reports the violation.
// A failure cannot be taken back, so test runs in a process of its own.
func By(t *testing.T, mistake string, test func(*testing.T), violation string) {
	t.Run(mistake, func(t *testing.T) {
		if os.Getenv(inChild) != "" {
			mistakes.Make(mistake)
			test(t)
			return
		}
		only := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run", only, "-test.cpu", "1", "-test.timeout", flag.Lookup("test.timeout").Value.String())
		child.Env = append(os.Environ(), inChild+"=1")
		output, err := child.CombinedOutput()
		_, finding, failed := strings.Cut(string(output), "--- FAIL: "+t.Name())
		if !failed || strings.Contains(finding, "panic: ") {
			t.Fatalf("the test has not found the mistake (%v):\n%s", err, output)
		}
		Among(t, mistake, strings.Split(finding, "\n"), violation)
	})
}
