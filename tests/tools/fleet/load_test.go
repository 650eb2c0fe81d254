package fleet

import (
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A panic in a worker becomes a wrong answer, so that the program can still stop the nodes.
func TestLoadSurvivesAPanic(t *testing.T) {
	l := NewLoad(NewClient(), 1)
	l.run(rand.New(rand.NewPCG(1, 2)), func(w int, _ *rand.Rand) {
		if w == 0 {
			panic("a mistake")
		}
	})
	l.running.Wait()
	if r := l.Results(); r.Wrong != 1 || !strings.Contains(r.Notes[0], "a mistake") {
		t.Errorf("%+v", r)
	}
}

// Use returns after the last call to the earlier nodes, so that these can be stopped.
func TestUseWaitsForEarlierCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLoad(NewClient(), 1)
		l.Use([]*Node{{Name: "n1"}})
		call := l.begin()
		time.AfterFunc(time.Second, call.calls.Done)
		begin := time.Now()
		l.Use([]*Node{{Name: "n2"}})
		if took := time.Since(begin); took != time.Second {
			t.Errorf("Use returned after %v, want 1s", took)
		}
	})
}
