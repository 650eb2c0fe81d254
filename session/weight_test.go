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
	var kept []*CachedSession
	var weight int64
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
	measured := liveHeap() - before
	runtime.KeepAlive(kept)
	t.Logf("the sessions weigh %d bytes, and the heap has %d", weight, measured)
	if weight < measured*9/10 || weight > measured*5/4 {
		t.Error("the weight is too far from the heap")
	}
}
