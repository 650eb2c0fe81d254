package local_test

import (
	"context"
	"testing"
	"time"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Two releases give one row different texts, because the renamed field sorts before the other one.
func TestChangeEndsACacheWhoseKeysHaveAnotherShape(t *testing.T) {
	type (
		oldKey struct{ TenantID, ID int }
		newKey struct{ AccountID, ID int }
	)
	harness.InBubble(t, func(t *testing.T) {
		var log harness.NodeLog
		nodes, db, ctx := clustertest.Start(t, 3, harness.LogTo(&log)), new(table), t.Context()
		loadOld := local.Options[oldKey, int]{Load: func(ctx context.Context, key oldKey) (int, error) { return db.load(ctx, key.ID) }}
		loadNew := local.Options[newKey, int]{Load: func(ctx context.Context, key newKey) (int, error) { return db.load(ctx, key.ID) }}
		writer, same, renamed := open(t, nodes[0], loadOld), open(t, nodes[1], loadOld), open(t, nodes[2], loadNew)
		for call, change := range map[string]func() error{
			"Change": func() error { return nodes[0].Change(ctx, db.commit, writer.ForKeys(oldKey{1, 2})) },
			"Delete": func() error {
				_ = db.commit(ctx)
				return writer.Delete(ctx, oldKey{1, 2})
			},
		} {
			_, _ = renamed.Get(ctx, newKey{1, 2})
			kept, _ := same.Get(ctx, oldKey{1, 3})
			err := change()
			if got, _ := renamed.Get(ctx, newKey{1, 2}); err != nil || got != int(db.version.Load()) {
				t.Errorf("after %s has returned %v, the other release reads version %d of %d", call, err, got, db.version.Load())
			}
			if got, _ := same.Get(ctx, oldKey{1, 3}); got != kept {
				t.Errorf("%s has ended another key of the same release", call)
			}
			time.Sleep(time.Second)
		}
		if drops := nodes[2].Stats().Local.Drops; drops["key_shape"] != 2 || log.Count("key_shape") != 1 {
			t.Errorf("the drops are %v, and the log has:\n%s", drops, &log)
		}
	})
}
