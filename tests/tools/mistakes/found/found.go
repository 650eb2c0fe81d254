// Package found shows that an ordinary test finds a deliberate mistake.
package found

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

const inChild = "PEERCACHE_TEST_MISTAKEN"

// By fails unless test fails with the mistake. A failure cannot be taken back, so test runs in a process of its own.
func By(t *testing.T, mistake string, test func(*testing.T)) {
	t.Run(mistake, func(t *testing.T) {
		if os.Getenv(inChild) != "" {
			mistakes.Make(mistake)
			test(t)
			return
		}
		only := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run", only, "-test.cpu", "1", "-test.timeout", flag.Lookup("test.timeout").Value.String())
		child.Env = append(os.Environ(), inChild+"=1", "PEERCACHE_TESTS=slow")
		output, err := child.CombinedOutput()
		_, finding, failed := strings.Cut(string(output), "--- FAIL: "+t.Name())
		if !failed || strings.Contains(finding, "panic: ") {
			t.Fatalf("the test has not found the mistake (%v):\n%s", err, output)
		}
		t.Logf("%.300s", finding)
	})
}
