package hang

import (
	"context"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/stale"
	"github.com/peercache/peercache/scsstore"
)

const (
	// sharedSessions are enough that no two changes of one wait for the same failover. The earlier one may
	// then fail, because nobody knows whether it took effect.
	sharedSessions = 300
	firstShared    = 1 << 30 // behind the numbers of all other sessions
	ticketAt       = load.ValueLen - 4
)

// shared are the sessions that all replicas read again and again, and change. So a read may be answered
// from an old copy, and the ledger tells if it was.
type shared struct {
	ctx    context.Context
	store  *scsstore.Store
	ledger *stale.Ledger
	stale  atomic.Int64 // reads
}

func openShared(ctx context.Context, store *scsstore.Store, ledgerPath string) (*shared, error) {
	ledger, err := stale.Open(ledgerPath, sharedSessions)
	return &shared{ctx: ctx, store: store, ledger: ledger}, err
}

// change stores a new value. Any number names a session.
func (s *shared) change(number int) error {
	key := number % sharedSessions
	token := load.Key(firstShared + key)
	return s.ledger.Write(key, func(t stale.Ticket) error {
		value := load.Value(token)
		binary.BigEndian.PutUint32(value[ticketAt:], uint32(t))
		return s.store.CommitCtx(s.ctx, token, value, time.Now().Add(time.Hour))
	})
}

// read counts a stale value, and returns no error for it.
func (s *shared) read(number int) error {
	key := number % sharedSessions
	token := load.Key(firstShared + key)
	newest := s.ledger.Newest(key)
	value, found, err := s.store.FindCtx(s.ctx, token)
	if err != nil {
		return err
	}
	if !found {
		return errMiss
	}
	if err := load.Check(token, value); err != nil {
		return err
	}
	got := stale.Ticket(binary.BigEndian.Uint32(value[ticketAt:]))
	if s.ledger.Stale(got, newest) {
		s.stale.Add(1)
	}
	s.ledger.Visible(key, got)
	return nil
}
