package waves

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/stale"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/scsstore"
)

// The questions that a replica answers.
const (
	doStart   = "start"   // place
	doFill    = "fill"    // share
	doServe   = "serve"   // its requests begin
	doDrain   = "drain"   // they end: Calls
	doCheck   = "check"   // share: Calls
	doSettle  = "settle"  // the number of members
	doHolders = "holders" // the names for each slot
	doLeave   = "leave"
)

const (
	requestsPerSecond = 50
	// A fifth of the requests go to so few sessions that a read from an old copy would show.
	busySessions = 100
	tokenLen     = 43 // as in scs
	ticketAt     = load.ValueLen - 4
)

type place struct {
	Name, Bind, Secret, Ledger string
	Join                       []string
	Sessions                   int
}

// share is every Of-th session.
type share struct{ Index, Of int }

// Calls counts the calls of replicas.
type Calls struct {
	Reads, SlowReads    int // a slow one takes over a second
	Failed, Lost, Stale int
	Longest             time.Duration
	Failure             string // one of the errors
}

func (c *Calls) add(more Calls) {
	c.Reads += more.Reads
	c.SlowReads += more.SlowReads
	c.Failed += more.Failed
	c.Lost += more.Lost
	c.Stale += more.Stale
	c.Longest = max(c.Longest, more.Longest)
	c.Failure = max(c.Failure, more.Failure)
}

// replica keeps sessions in scsstore, with default settings and a secret. Its node gives each call a deadline.
type replica struct {
	sessions int
	node     *cluster.Node
	store    *scsstore.Store
	ledger   *stale.Ledger

	stopServing context.CancelFunc
	requests    sync.WaitGroup

	mu    sync.Mutex // guards calls
	calls Calls
}

// NewReplica is the proc.Role of ReplicaRole.
func NewReplica() (map[string]proc.Handler, func()) {
	r := &replica{stopServing: func() {}}
	return map[string]proc.Handler{
		doStart: proc.Handle(r.start), doFill: proc.Handle(r.fill), doServe: proc.Handle(r.serve), doDrain: proc.Handle(r.drain),
		doCheck: proc.Handle(r.check), doSettle: proc.Handle(r.settle), doHolders: proc.Handle(r.holders), doLeave: proc.Handle(r.leave),
	}, nil
}

func (r *replica) start(p place) (_ any, err error) {
	r.sessions = p.Sessions
	r.ledger, err = stale.Open(p.Ledger, p.Sessions)
	if err != nil {
		return nil, err
	}
	r.node, err = cluster.Start(context.Background(), cluster.Config{Name: p.Name, Bind: p.Bind, Join: p.Join, Secret: p.Secret})
	if err != nil {
		return nil, err
	}
	r.store, err = scsstore.New(r.node, scsstore.Options{})
	return nil, err
}

func (r *replica) leave(struct{}) (any, error) { return nil, r.node.Leave(context.Background()) }

func (r *replica) settle(members int) (any, error) {
	return nil, product.BackedUp(context.Background(), r.node, members)
}

func (r *replica) holders(struct{}) ([][]string, error) {
	all := make([][]string, r.node.Stats().Slots)
	for slot := range all {
		all[slot] = node.Of(r.node).Holders(slot)
	}
	return all, nil
}

func (r *replica) eachSession(s share, f func(session int) error) error {
	return load.Each((r.sessions-s.Index+s.Of-1)/s.Of, func(i int) error { return f(s.Index + i*s.Of) })
}

func (r *replica) fill(s share) (any, error) { return nil, r.eachSession(s, r.write) }

// check counts lost and stale sessions. It stores them anew, so that the next change is not blamed for them.
func (r *replica) check(s share) (Calls, error) {
	err := r.eachSession(s, func(session int) error {
		wrong, err := r.read(session)
		if err != nil || wrong == (Calls{}) {
			return err
		}
		r.count(wrong)
		return r.write(session)
	})
	return r.takeCalls(), err
}

// serve begins requests at a fixed rate, however long earlier ones take.
func (r *replica) serve(struct{}) (any, error) {
	if r.sessions == 0 {
		return nil, nil
	}
	ctx, stop := context.WithCancel(context.Background())
	r.stopServing = stop
	r.requests.Go(func() { // ends with drain
		for due := time.Now(); ctx.Err() == nil; due = due.Add(time.Second / requestsPerSecond) {
			time.Sleep(time.Until(due))
			r.requests.Go(r.request)
		}
	})
	return nil, nil
}

func (r *replica) drain(struct{}) (Calls, error) {
	r.stopServing()
	r.requests.Wait()
	return r.takeCalls(), nil
}

// request reads a session. One in ten then changes it.
func (r *replica) request() {
	session := rand.IntN(r.sessions)
	if rand.IntN(5) == 0 {
		session %= busySessions
	}
	began := time.Now()
	c, err := r.read(session)
	c.Reads, c.Longest = 1, time.Since(began)
	if c.Longest > time.Second {
		c.SlowReads = 1
	}
	if err == nil && rand.IntN(10) == 0 {
		began = time.Now()
		err = r.write(session)
		c.Longest = max(c.Longest, time.Since(began))
	}
	if err != nil {
		c.Failed, c.Failure = 1, err.Error()
	}
	r.count(c)
}

func (r *replica) count(c Calls) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls.add(c)
}

func (r *replica) takeCalls() Calls {
	r.mu.Lock()
	defer r.mu.Unlock()
	calls := r.calls
	r.calls = Calls{}
	return calls
}

func tokenOf(session int) string { return load.Key(session)[load.KeyLen-tokenLen:] }

// read returns whether the session is lost or stale.
func (r *replica) read(session int) (wrong Calls, _ error) {
	token, newest := tokenOf(session), r.ledger.Newest(session)
	value, found, err := r.store.Find(token)
	switch {
	case err != nil:
		return Calls{}, err
	case !found:
		return Calls{Lost: 1}, nil
	case load.Check(token, value) != nil:
		return Calls{Stale: 1}, errors.New("a session has the data of another")
	}
	ticket := stale.Ticket(binary.BigEndian.Uint32(value[ticketAt:]))
	if r.ledger.Stale(ticket, newest) {
		return Calls{Stale: 1}, nil
	}
	r.ledger.Visible(session, ticket)
	return Calls{}, nil
}

func (r *replica) write(session int) error {
	token := tokenOf(session)
	return r.ledger.Write(session, func(t stale.Ticket) error {
		value := load.Value(token)
		binary.BigEndian.PutUint32(value[ticketAt:], uint32(t))
		return r.store.Commit(token, value, time.Now().Add(time.Hour))
	})
}
