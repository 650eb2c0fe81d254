package keyspace

import (
	"context"
	"errors"
	"testing"
)

func TestMatchingEndsAtTheDeadline(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	d := Database{{}}
	if _, err := d.appendMatches(ctx, nil, d[0], []string{"k"}, []byte("*x")); !errors.Is(err, ErrSlowPattern) {
		t.Errorf("got %v", err)
	}
}
