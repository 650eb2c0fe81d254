//go:build long

package metrics

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// promtool checks what a Prometheus would refuse, and that each alert fires when it should.
func TestPromtool(t *testing.T) {
	rules := "groups: [{name: dashboard, rules: [\n"
	for i, q := range queries(t) {
		q = strings.NewReplacer("$__rate_interval", "5m", "$instance", ".*", "$job", "shop").Replace(q)
		rules += fmt.Sprintf("{record: panel%d, expr: %q},\n", i, q)
	}
	file := filepath.Join(t.TempDir(), "dashboard.yaml")
	if err := os.WriteFile(file, []byte(rules+"]}]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	tool, err := exec.LookPath("promtool")
	if err != nil {
		t.Skip("there is no promtool: Debian has it in the package prometheus")
	}
	for _, args := range [][]string{{"check", "rules", "alerts.yaml", file}, {"test", "rules", "alerts_test.yaml"}} {
		if out, err := exec.Command(tool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}
