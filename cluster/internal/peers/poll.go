package peers

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/wire"
)

// FirstToSay asks members the same question at the same time. It returns the first member whose answer
// equals want, or nil. Silence counts as no.
func (s *Peers) FirstToSay(ctx context.Context, want bool, members []*Peer, kind wire.Kind, question []byte, timeout time.Duration) *Peer {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	said := make(chan *Peer, len(members))
	for _, p := range members {
		hear := func(answer bool) {
			if answer == want {
				said <- p
			} else {
				said <- nil
			}
		}
		started := s.cfg.Tasks.Go(func(context.Context) { // ends with the call
			b, err := p.Call(ctx, kind, question, timeout)
			hear(err == nil && len(b) == 1 && b[0] == 1)
		})
		if !started {
			hear(false)
		}
	}
	for range members {
		if p := <-said; p != nil {
			return p
		}
	}
	return nil
}

// Say is the answer to a question of FirstToSay.
func Say(yes bool) []byte {
	if yes {
		return []byte{1}
	}
	return []byte{0}
}
