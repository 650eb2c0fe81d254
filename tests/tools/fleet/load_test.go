//go:build long

package fleet

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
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

// A node that shows the value of a write in flight, and then the old one again, has given a wrong answer.
func TestReadThatGoesBackIsWrong(t *testing.T) {
	for wrong, found := range [][]int{{1, 2, 2}, {1, 2, 1}} {
		var reads atomic.Int32
		allRead := make(chan struct{})
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				<-allRead
				w.WriteHeader(http.StatusNoContent)
				return
			}
			count := int(reads.Add(1))
			_, _ = w.Write(valueOf(0, found[count-1]))
			if count == len(found) {
				close(allRead)
			}
		}))
		l := NewLoad(NewClient(), 1)
		l.Use([]*Node{{Name: "n1", URL: server.URL}})
		l.keys[0].done(l.keys[0].begin(false))
		l.write(t.Context(), rand.New(rand.NewPCG(1, 2)), 0, false, len(found))
		if r := l.Results(); r.Wrong != wrong || r.Failed+r.Lost > 0 {
			t.Errorf("reads that find %v: %+v", found, r)
		}
		l.c.Close()
		server.Close()
	}
}
