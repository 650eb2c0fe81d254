//go:build long

package patience

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

// In these stories, replicas are silent while others leave.

var twoWithFolders = shape{nodes: 2, backups: 1, folders: true}

func TestSimLeaveFailsIfNobodyComes(t *testing.T) { eachSeed(t, two, leaveFailsIfNobodyComes) }

func leaveFailsIfNobodyComes(tr *trial) {
	tr.pause(1)
	tr.Apart(tr.nodes[:1])
	time.AfterFunc(2*time.Second, func() { tr.writeAll(0, "while it waits") })
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	err := tr.nodes[0].Leave(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "silent (n2)") {
		tr.Errorf("Leave: %v, want an error that names the silent member", err)
	}
	tr.resume(1)
	tr.mayLose = true // but it must not serve what the leaver has overwritten
	time.Sleep(recovery)
	tr.readAll(1)
}

func TestSimLeaveSavesInTimeIfNobodyComes(t *testing.T) {
	eachSeed(t, twoWithFolders, func(tr *trial) {
		tr.pause(1)
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		err := tr.nodes[0].Leave(ctx)
		if err == nil || !strings.Contains(err.Error(), "silent (n2)") || !strings.Contains(err.Error(), "the snapshot is saved") {
			tr.Errorf("Leave: %v, want an error that names the silent member and the file", err)
		}
		if end, _ := ctx.Deadline(); time.Until(end) < 3*time.Second {
			tr.Errorf("only %v of 10 s were left for the file", time.Until(end))
		}
	})
}

func TestSimLastNodeLeavesAfterThePatience(t *testing.T) {
	eachSeed(t, two, func(tr *trial) {
		tr.Crash(true, tr.nodes[0])
		begin := time.Now()
		tr.Leave(tr.nodes[1])
		if took := time.Since(begin); took < cluster.DefaultPatience || took > cluster.DefaultPatience+recovery {
			tr.Errorf("Leave took %v, want the patience", took)
		}
	})
}
