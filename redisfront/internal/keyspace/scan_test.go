//go:build long

package keyspace

import (
	"errors"
	"testing"
	"time"
)

func TestMatchingEndsAtTheDeadline(t *testing.T) {
	var left time.Duration
	d := Database{{}}
	if _, err := d.appendMatches(t.Context(), nil, d[0], []string{"k"}, []byte("*x"), &left); !errors.Is(err, ErrSlowPattern) {
		t.Errorf("got %v", err)
	}
}
