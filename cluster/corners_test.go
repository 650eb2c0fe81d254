package cluster

import (
	"context"
	"errors"
	"slices"
	"testing"
)

func TestUpdateReturnsItsFunctionsErrChanged(t *testing.T) {
	c, calls := openBytes(t, startNodes(t, 1, nil)[0], "c"), 0
	_, err := c.Update(context.Background(), "k", func([]byte, bool) ([]byte, error) {
		if calls++; calls > 1 {
			return nil, errors.New("it was called again")
		}
		return nil, ErrChanged
	})
	if !errors.Is(err, ErrChanged) {
		t.Error(err)
	}
}

func TestRepeatedTagCountsOnce(t *testing.T) {
	c := openBytes(t, startNodes(t, 1, nil)[0], "c")
	if err := c.Set(context.Background(), "k", nil, Tags(slices.Repeat([]string{"a", "b"}, 20)...)); err != nil {
		t.Error(err)
	}
}

func TestStatsOfACacheThatOthersWrite(t *testing.T) {
	nodes := startNodes(t, 2, backups(1))
	here, there := openBytes(t, nodes[0], "c"), openBytes(t, nodes[1], "c")
	if err := there.Set(context.Background(), "k", nil); err != nil {
		t.Fatal(err)
	}
	if got := here.Stats().Entries; got != 1 {
		t.Errorf("%d entries, want 1", got)
	}
}
