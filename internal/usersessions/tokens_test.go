//go:build long

package usersessions

import (
	"strconv"
	"testing"
	"time"
)

func TestTokensAreKeptForTheirTime(t *testing.T) {
	start, m := time.Now(), newTokens(time.Minute)
	m.note("first", start, seen{})
	m.hold("slow", start.Add(59*time.Second))
	m.note("other", start.Add(time.Minute), seen{})
	if known := m.note("new", start.Add(119*time.Second), seen{}); known || !m.of("slow").held {
		t.Errorf("a new token is known: %v; the slow request has %+v", known, m.of("slow"))
	}
	if m.note("other", start.Add(2*time.Minute), seen{}); m.of("slow").held {
		t.Error("a token is never forgotten")
	}
}

func TestEachHoldKeepsATokenAnew(t *testing.T) {
	start, m := time.Now(), newTokens(time.Minute)
	m.note("t", start, seen{misses: 1})
	m.hold("t", start)
	if got := m.of("t"); got != (seen{misses: 1, held: true}) {
		t.Errorf("after a miss and a hit, the token has %+v", got)
	}
	m.hold("t", start.Add(time.Minute))
	m.hold("other", start.Add(2*time.Minute))
	if !m.of("t").held {
		t.Error("a token is forgotten although it was held again")
	}
}

func TestTokensAreBounded(t *testing.T) {
	now, m := time.Now(), newTokens(time.Minute)
	for i := range 2*maxTokens + 1 {
		m.hold(strconv.Itoa(i), now)
	}
	size, live := 0, m.live.Load()
	for i := range shards {
		size += len(live.current.shards[i]) + len(live.previous.shards[i])
	}
	if size > 2*maxTokens || !m.of(strconv.Itoa(maxTokens)).held {
		t.Errorf("%d tokens are kept, or a recent one is not", size)
	}
}

func TestEachFillTakesBackOneMiss(t *testing.T) {
	now, m := time.Now(), newTokens(time.Minute)
	m.note("t", now, seen{misses: 1})
	m.note("t", now.Add(time.Minute), seen{misses: 1})
	for _, want := range []int32{1, 0, 0} {
		if m.filled("t"); m.of("t").misses != want {
			t.Errorf("%d misses are left, want %d", m.of("t").misses, want)
		}
	}
}
