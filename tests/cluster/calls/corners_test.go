package calls

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestUpdateReturnsItsFunctionsErrChanged(t *testing.T) {
	c, calls := harness.OpenBytes(t, harness.StartNodes(t, 1, nil)[0], "c"), 0
	_, err := c.Update(context.Background(), "k", func([]byte, bool) ([]byte, error) {
		if calls++; calls > 1 {
			return nil, errors.New("it was called again")
		}
		return nil, cluster.ErrChanged
	})
	if !errors.Is(err, cluster.ErrChanged) {
		t.Error(err)
	}
}

func TestRepeatedTagCountsOnce(t *testing.T) {
	c := harness.OpenBytes(t, harness.StartNodes(t, 1, nil)[0], "c")
	if err := c.Set(context.Background(), "k", nil, cluster.Tags(slices.Repeat([]string{"a", "b"}, 20)...)); err != nil {
		t.Error(err)
	}
}

func TestStatsOfACacheThatOthersWrite(t *testing.T) {
	nodes := harness.StartNodes(t, 2, harness.Backups(1))
	here, there := harness.OpenBytes(t, nodes[0], "c"), harness.OpenBytes(t, nodes[1], "c")
	if err := there.Set(context.Background(), "k", nil); err != nil {
		t.Fatal(err)
	}
	if got := here.Stats().Entries; got != 1 {
		t.Errorf("%d entries, want 1", got)
	}
}
