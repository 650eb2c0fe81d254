package usersessions

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"time"
)

func TestReadsKeepOnlyRunningRequests(t *testing.T) {
	var r reads
	found := read{value: make([]byte, 100<<10)}
	r.note(t.Context(), "slow", found)
	for i := range 1000 {
		ctx, end := context.WithCancel(t.Context())
		r.note(ctx, strconv.Itoa(i), found)
		end()
	}
	kept := 0
	for i := range r.shards {
		kept += len(r.shards[i].all)
	}
	if _, known := r.of(t.Context(), "slow"); !known || kept*len(found.value) > maxBytes {
		t.Errorf("%d reads are kept; that of the slow request: %v", kept, known)
	}
}

// The locks of one session are held all the time. With a lock of the whole store, this test would hang.
func TestReadsOfOtherSessionsShareNoLock(t *testing.T) {
	var r reads
	m := newTokens(time.Minute)
	held, mu := m.lock("held")
	defer mu.Unlock()
	defer r.lock("held").mu.Unlock()
	var readers sync.WaitGroup
	for i := range 1000 {
		token := strconv.Itoa(i)
		if hashOf(token)%shards == held%shards {
			continue
		}
		readers.Go(func() {
			r.note(t.Context(), token, read{value: []byte(token)})
			m.hold(token, time.Now())
			if found, _ := r.of(t.Context(), token); string(found.value) != token || !m.of(token).held {
				t.Errorf("the read of session %d is forgotten", i)
			}
		})
	}
	readers.Wait()
}

func TestReadsKeepFewAbandonedRequests(t *testing.T) {
	var r reads
	serve := func(token string, saves bool) context.Context {
		ctx, end := context.WithCancel(t.Context())
		defer end()
		r.note(ctx, token, read{value: make([]byte, 100<<10)})
		if saves {
			r.of(ctx, token)
		}
		return ctx
	}
	abandoned := serve("t", false)
	for i := range 1000 {
		serve(strconv.Itoa(i), true)
	}
	if _, known := r.of(abandoned, "t"); !known {
		t.Error("a sweep has dropped the read of a request that had yet to save")
	}
	for range 100 {
		serve("t", false)
		if kept := len(r.shards[hashOf("t")%shards].all["t"]); kept > manyRequests {
			t.Fatalf("one session has %d reads", kept)
		}
	}
}
