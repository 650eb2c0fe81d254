package usersessions

import (
	"context"
	"testing"
)

func TestReadsKeepOnlyRunningRequests(t *testing.T) {
	var r reads
	found := read{value: make([]byte, 100<<10)}
	r.note(t.Context(), "slow", found)
	for range 1000 {
		ctx, end := context.WithCancel(t.Context())
		r.note(ctx, "quick", found)
		end()
	}
	if _, known := r.of(t.Context(), "slow"); !known || len(r.all)*len(found.value) > maxBytes {
		t.Errorf("%d reads are kept; that of the slow request: %v", len(r.all), known)
	}
}
