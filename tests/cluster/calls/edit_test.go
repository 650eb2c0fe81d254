package calls

import (
	"context"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// As for a Get, a value of another version of the type is loaded anew.
func TestEditLoadsOverAMismatch(t *testing.T) {
	type user struct{ Name string }
	ctx, n := context.Background(), harness.StartNodes(t, 1, nil)
	c := harness.OpenEach(t, n, "c", cluster.Options[user]{Load: func(context.Context, string) (user, error) { return user{"Ada"}, nil }})[0]
	if err := harness.OpenBytes(t, n[0], "c").Set(ctx, "k", []byte(`{"Login":"ada"}`)); err != nil {
		t.Fatal(err)
	}
	var seen user
	if err := c.Edit(ctx, "k", func(e *cluster.Entry[user]) (bool, error) { seen = e.Value; return false, nil }); err != nil || seen.Name != "Ada" {
		t.Errorf("Edit sees %+v, and returns %v", seen, err)
	}
}
