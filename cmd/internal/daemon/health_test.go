package daemon

import (
	"bytes"
	"strings"
	"testing"
)

// runs runs peercache to its end, and checks its exit status and that its output has a text.
func runs(t *testing.T, status int, says string, env func(string) string, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if got := Peercache.run(args, env, &out, &out, nil); got != status || !strings.Contains(out.String(), says) {
		t.Errorf("%q: exit status %d and %q, want %d and %q", args, got, out.String(), status, says)
	}
	return out.String()
}
