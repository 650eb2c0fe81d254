package ratelimit

import (
	"testing"
)

// passes makes some calls, and returns how many have passed.
func passes(t testing.TB, l *Limiter, key string, calls int) (passed int) {
	t.Helper()
	for range calls {
		r, err := l.Allow(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		if r.Allowed {
			passed++
		}
	}
	return passed
}
