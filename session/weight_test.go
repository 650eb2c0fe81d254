package session

import (
	"bytes"
	"os"
	"runtime"
	"testing"
)

func TestWeightIsCloseToTheHeap(t *testing.T) {
	samples, err := os.ReadFile("../testdata/vendure-sessions.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	weight, measured, drift := weighCopies(t, samples)
	for tries := 0; max(drift, -drift) > weight/50 && tries < 20; tries++ { // timers keep the nodes of earlier tests for a while
		weight, measured, drift = weighCopies(t, samples)
	}
	t.Logf("the sessions weigh %d bytes, and the heap has %d", weight, measured)
	if weight < measured*9/10 || weight > measured*5/4 {
		t.Error("the weight is too far from the heap")
	}
}

// weighCopies decodes 8 MiB of sessions. drift is how much the rest of the heap has changed meanwhile.
func weighCopies(t *testing.T, samples []byte) (weight, measured, drift int64) {
	defer runtime.KeepAlive(samples)
	var kept []*CachedSession
	before := liveHeap()
	for weight < 8<<20 {
		for line := range bytes.Lines(samples) {
			s, err := codec{}.Decode(line)
			if err != nil {
				t.Fatal(err)
			}
			kept = append(kept, s)
			weight += s.weight()
		}
	}
	measured = liveHeap() - before
	runtime.KeepAlive(kept)
	return weight, measured, liveHeap() - before
}
