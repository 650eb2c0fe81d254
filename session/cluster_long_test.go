//go:build long

package session

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/miss"
	"github.com/peercache/peercache/tests/tools/logintest"
)

func TestClusterBelowFence(t *testing.T) {
	node, loseQuorum := logintest.Fenced(t)
	var log bytes.Buffer
	c := open(t, []*cluster.Node{node}, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})[0]
	mustSet(t, c, CachedSession{Token: "t"})
	loseQuorum()
	if _, _, err := c.Lookup(t.Context(), "t"); !errors.Is(err, cluster.ErrUnavailable) || !errors.Is(err, ErrNotFound) {
		t.Errorf("Lookup: error %v", err)
	}
	if _, err := c.Get(t.Context(), "t"); !miss.Is(err) || !strings.Contains(log.String(), "Fence") {
		t.Errorf("Get: error %v, logged %q", err, &log)
	}
	if err := c.Delete(t.Context(), "t"); !errors.Is(err, cluster.ErrUnavailable) {
		t.Errorf("Delete: error %v", err)
	}
	if failed := c.c.Stats().FailedReads; failed != 2 {
		t.Errorf("%d of 2 reads were counted as failed", failed)
	}
}
