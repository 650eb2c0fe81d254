package member

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestSubscriberChecksEveryMessage(t *testing.T) {
	a, b, now := sender{id: 0}, sender{id: 1}, time.Now()
	a1, a2, a3, b1 := a.next(now), a.next(now), a.next(now), b.next(now)
	over, cancel := context.WithCancel(t.Context())
	cancel() // so that heard does not wait
	for name, c := range map[string]struct {
		messages []string
		ok       bool
	}{
		"two senders":      {[]string{a1, b1, a2}, true},
		"one is skipped":   {[]string{a1, b1, a3}, false},
		"the last is lost": {[]string{a1, b1}, false},
		"one too many":     {[]string{a1, b1, a2, a3}, false},
		"one comes twice":  {[]string{a1, a1, b1}, false},
		"out of order":     {[]string{a2, a1, b1}, false},
		"one is cut":       {[]string{a1, b1, a2[:10]}, false},
		"one is changed":   {[]string{a1, b1, a2[:len(a2)-1] + "x"}, false},
	} {
		var s subscriber
		for _, m := range c.messages {
			s.got(m, nil)
		}
		if _, err := s.heard(over, 3); (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}

	var s subscriber
	gap := errors.New("gap")
	s.got("", gap)
	s.got(a1, nil)
	if _, err := s.heard(over, 1); !errors.Is(err, gap) {
		t.Errorf("after a gap: %v", err)
	}
}
