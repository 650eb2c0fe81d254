package member

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/peercache/peercache/bench/internal/latency"
	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
)

// MaxPublishers is the most callers that may publish at a time.
const MaxPublishers = 64

const (
	// headLen is the bytes of a message's sender, number and time. The rest is the same in all.
	headLen = 3 * 8
	// hearFor is how long the last message may take to arrive.
	hearFor = 10 * time.Second
)

var messageBody = string(load.Value("")[headLen:])

// sender numbers its messages. One call at a time has it, so they must arrive in that order.
type sender struct{ id, sent uint64 }

func (s *sender) next(now time.Time) string {
	var head [headLen]byte
	s.sent++
	binary.LittleEndian.PutUint64(head[0:], s.id)
	binary.LittleEndian.PutUint64(head[8:], s.sent)
	binary.LittleEndian.PutUint64(head[16:], uint64(now.UnixNano()))
	return string(head[:]) + messageBody
}

// newPublish publishes messages, each of which must have one subscriber.
func newPublish(p *product.Part) (*work, error) {
	if p.Bus == nil {
		return nil, errNone
	}
	bus, senders := p.Bus(), make(chan *sender, MaxPublishers)
	for id := range uint64(MaxPublishers) {
		senders <- &sender{id: id}
	}
	return &work{call: func(ctx context.Context, _ *rand.Rand) (time.Time, error) {
		s := <-senders
		began := time.Now()
		subscribers, err := bus.Publish(ctx, s.next(began))
		senders <- s
		if err == nil && subscribers != 1 {
			err = fmt.Errorf("a message had %d subscribers", subscribers)
		}
		return began, err
	}}, nil
}

// subscriber checks and times each message. All processes are on one machine, and share its clock.
type subscriber struct {
	mu   sync.Mutex // guards what follows
	last [MaxPublishers]uint64
	hist latency.Histogram // of the messages that heard has not returned yet
	err  error             // the first
}

func (s *subscriber) got(payload string, err error) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		if s.err = err; err == nil {
			s.err = s.check(payload, now)
		}
	}
}

func (s *subscriber) check(payload string, now time.Time) error {
	word := func(i int) uint64 { return binary.LittleEndian.Uint64([]byte(payload[8*i : 8*i+8])) }
	if len(payload) != load.ValueLen || payload[headLen:] != messageBody || word(0) >= MaxPublishers {
		return errors.New("a damaged message")
	}
	last := &s.last[word(0)]
	if word(1) != *last+1 {
		return fmt.Errorf("message %d came after %d", word(1), *last)
	}
	*last++
	s.hist.Add(time.Duration(now.UnixNano() - int64(word(2))))
	return nil
}

// heard waits for that many messages since its last call, and returns how long they took to arrive.
func (s *subscriber) heard(ctx context.Context, count uint64) (latency.Sparse, error) {
	ctx, cancel := context.WithTimeout(ctx, hearFor)
	defer cancel()
	for {
		hist, err := s.take(count)
		switch {
		case err != nil || hist.Total == count:
			return hist, err
		case hist.Total > count || ctx.Err() != nil:
			return hist, fmt.Errorf("%d of %d messages have arrived", hist.Total, count)
		}
		time.Sleep(time.Millisecond)
	}
}

// take returns the times so far, and begins anew if they are that many.
func (s *subscriber) take(count uint64) (latency.Sparse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	hist := s.hist.Sparse()
	if hist.Total == count {
		s.hist = latency.Histogram{}
	}
	return hist, s.err
}
