package usersessions

import (
	"context"
	"strconv"
	"testing"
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
	if _, known := r.of(t.Context(), "slow"); !known || len(r.all)*len(found.value) > maxBytes {
		t.Errorf("%d reads are kept; that of the slow request: %v", len(r.all), known)
	}
}
