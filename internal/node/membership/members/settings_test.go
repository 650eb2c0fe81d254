//go:build long

package members

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/peercache/peercache/internal/node/membership/roster"
)

// A node does not compare its settings with those of its own earlier run.
func TestLogHasNoDifferenceWithItself(t *testing.T) {
	var out bytes.Buffer
	m := &Members{cfg: Config{Name: "n1", Settings: roster.Settings{MaxValue: 2000}, Log: slog.New(slog.NewTextHandler(&out, nil))}}
	df := Differences{m: m}
	for _, name := range []string{"n1", "n2"} {
		df.compareSettings(&roster.Record{Name: name, Settings: roster.Settings{MaxValue: 1000}})
	}
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "member=n2") {
		t.Errorf("it logs\n%s", got)
	}
}
