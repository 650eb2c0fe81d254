package patience

import (
	"testing"
	"time"
)

// In these stories a node resumes, and others are out of reach.

var two = shape{nodes: 2, backups: 1}

func TestSimWriterDiesDuringThePause(t *testing.T) { eachSeed(t, two, writerDies) }

func writerDies(tr *trial) {
	tr.pause(0)
	tr.writeAll(1, "")
	tr.Kill(tr.nodes[1])
	tr.resume(0)
	time.Sleep(recovery)
	tr.readAll(0)
	if tr.nodes[0].Stats().SlotsLost == 0 {
		tr.Errorf("no loss is counted")
	}
}
