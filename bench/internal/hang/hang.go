// Package hang is one replica of a shop whose sessions are in scsstore, with default settings but for Backups and Fence.
// It makes calls at a fixed rate, so a slow call does not hold back the next one.
package hang

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/scsstore"
)

// The questions that a replica answers, in their order.
const (
	DoOpen  = "open"  // Open: its gossip address
	DoFill  = "fill"  // nothing
	DoWarm  = "warm"  // nothing
	DoCall  = "call"  // time.Time, of the first call: Outcome
	DoCheck = "check" // Checked
)

// Calls of each replica in a second.
const (
	ReadsPerSecond  = 500
	WritesPerSecond = 10 // logins, and as many logouts and changes
	// RereadsPerSecond are reads of the shared sessions.
	RereadsPerSecond = 300
)

// Open says which replica to start.
type Open struct {
	Index    int           `json:"index"`
	Replicas int           `json:"replicas"`
	Backups  int           `json:"backups"`
	Fence    int           `json:"fence"`
	Join     []string      `json:"join"`
	For      time.Duration `json:"for"`    // how long it makes calls
	Ledger   string        `json:"ledger"` // the file for stale.Open
}

// kind is what happens to a session that is not shared. Each is used once, so no read finds a near copy.
type kind int

const (
	read kind = iota
	login
	logout
)

type replica struct {
	Open
	ctx    context.Context
	node   *cluster.Node
	store  *scsstore.Store
	shared *shared
	start  time.Time // of the calls
	// confirmed has the logins and logouts that returned nil.
	confirmed map[kind][]string
}

// New is the process's proc.Role.
func New() (map[string]proc.Handler, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	r := &replica{ctx: ctx}
	step := func(f func() error) proc.Handler {
		return proc.Handle(func(struct{}) (any, error) { return nil, f() })
	}
	end := func() {
		if cancel(); r.node != nil {
			_ = r.node.Close()
		}
	}
	return map[string]proc.Handler{
		DoOpen: proc.Handle(r.open), DoFill: step(r.fill), DoWarm: step(r.warm), DoCall: proc.Handle(r.call),
		DoCheck: proc.Handle(r.check),
	}, end
}

func (r *replica) open(o Open) (_ string, err error) {
	r.Open = o
	cfg := cluster.Config{Name: fmt.Sprint("n", o.Index), Join: o.Join, Backups: o.Backups, Fence: o.Fence}
	if r.node, err = cluster.Start(r.ctx, cfg); err != nil {
		return "", err
	}
	if r.store, err = scsstore.New(r.node, scsstore.Options{}); err != nil {
		return "", err
	}
	r.shared, err = openShared(r.ctx, r.store, o.Ledger)
	return r.node.GossipAddr(), err
}

// tokens returns the sessions that a replica uses for one kind of call.
func (r *replica) tokens(index int, k kind) []string {
	rate := WritesPerSecond
	if k == read {
		rate = ReadsPerSecond
	}
	return load.Keys((3*index+int(k))<<24, r.callsAt(rate))
}

// callsAt returns how many calls a replica makes at a rate.
func (r *replica) callsAt(perSecond int) int { return max(int(r.For.Seconds()*float64(perSecond)), 1) }

// fill stores the sessions that this replica reads and ends, once every slot has its backup.
func (r *replica) fill() error {
	if err := product.BackedUp(r.ctx, r.node, r.Replicas); err != nil {
		return err
	}
	if r.Index == 0 {
		if err := load.Each(sharedSessions, r.shared.change); err != nil {
			return err
		}
	}
	tokens := append(r.tokens(r.Index, read), r.tokens(r.Index, logout)...)
	return load.Each(len(tokens), func(i int) error { return r.commit(tokens[i]) })
}

// warm reads the sessions that any replica will end or change. So such a write also has near copies to revoke.
func (r *replica) warm() error {
	const reads = 3 // an owner lends only what is read again
	for i := range reads * r.Replicas {
		tokens := r.tokens(i%r.Replicas, logout)
		if err := load.Each(len(tokens), func(i int) error { return r.find(tokens[i]) }); err != nil {
			return err
		}
	}
	return load.Each(reads*sharedSessions, r.shared.read)
}

var errMiss = errors.New("a stored session was not found")

func (r *replica) find(token string) error {
	b, found, err := r.store.FindCtx(r.ctx, token)
	switch {
	case err != nil:
		return err
	case !found:
		return errMiss
	case !bytes.Equal(b, load.Value(token)):
		return errors.New("a session has other data than was stored")
	}
	return nil
}

func (r *replica) commit(token string) error {
	return r.store.CommitCtx(r.ctx, token, load.Value(token), time.Now().Add(time.Hour))
}

func (r *replica) destroy(token string) error { return r.store.DeleteCtx(r.ctx, token) }
