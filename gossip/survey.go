package gossip

import (
	"context"
	"iter"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// A survey asks a node for its members without joining. It is a memberlist push/pull in which the asking side lists no
// member, not even itself. So the other side learns nothing, and keeps no state after the stream.

const (
	// surveyFor is the timeout for asking one address for its members.
	surveyFor = 2 * time.Second
	// surveyGap is how long an address may be silent before the next one is asked too. With many addresses the gap
	// shrinks, so that up to maxTries of them are asked within surveyFor.
	surveyGap = 50 * time.Millisecond
)

// emptyState is a memberlist push/pull message that lists no members.
var emptyState = append([]byte{msgPushPull}, "\x83\xa4Join\xc2\xa5Nodes\x00\xacUserStateLen\x00"...)

// errNeedsKeys is the error for a seed on another host if there are no Keys. It is not asked, because its answer could
// not be authenticated.
var errNeedsKeys = &strangerError{why: "it is on another host, and that needs a secret"}

// Survey asks the nodes in cfg.Join for their members, without becoming one. It opens no port, and
// uses only Join, Discover, Former, History, Keys, Label, Foreign and Resolver. The surveys of one cluster
// share one History. Without Keys it asks only loopback addresses.
// dial makes the connections; nil means a net.Dialer.
//
// The sequence has the outcome for each address. With an answer come the members that are alive as
// far as that node knows, itself included. The addresses are asked one after another, and a silent one
// holds up the next for 50 ms at most. So a loop that ends at the first answer usually asks one node.
func Survey(ctx context.Context, cfg Config, dial func(ctx context.Context, network, addr string) (net.Conn, error)) (iter.Seq2[Seed, []Member], error) {
	cfg.ID, cfg.Advertise = "survey", ""
	cfg.Former = slices.DeleteFunc(slices.Clone(cfg.Former), func(addr string) bool { return slices.Contains(cfg.Join, addr) })
	cfg.Join = slices.Concat(cfg.Join, cfg.Former)
	set, err := cfg.check()
	if err != nil {
		return nil, err
	}
	set.identity.introduce = func() introduction { return introduction{} } // a survey is no member, so it adds no process ID to the history
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(yield func(Seed, []Member) bool) {
		s := survey{settings: set, dial: dial, resolved: make(chan []Seed), answers: make(chan surveyed)}
		s.run(ctx, yield)
	}, nil
}

// survey is the state of one iteration of Survey, which asks each seed once for its members.
type survey struct {
	settings
	dial     func(ctx context.Context, network, addr string) (net.Conn, error)
	resolved chan []Seed // receives the addresses of each entry once it is resolved
	answers  chan surveyed
}

// surveyed is the outcome for one address.
type surveyed struct {
	Seed
	members []Member
}

func (s *survey) run(ctx context.Context, yield func(Seed, []Member) bool) {
	var running sync.WaitGroup // its goroutines end with ctx
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, entry := range s.seeds {
		running.Go(func() { send(ctx, s.resolved, s.addresses(ctx, entry)) })
	}
	var waiting []Seed
	var gap <-chan time.Time // nil: the next address may be asked
	type question struct {
		addr   string
		former bool // the address is also asked without the History check if Join leads to it
	}
	known := make(map[question]bool)
	for open := len(s.seeds); open > 0; {
		if gap == nil && len(waiting) > 0 {
			next := waiting[0]
			waiting, gap = waiting[1:], time.After(min(surveyGap, surveyFor/time.Duration(min(open, maxTries))))
			running.Go(func() { send(ctx, s.answers, s.ask(ctx, next)) })
		}
		select {
		case <-ctx.Done():
			return
		case <-gap:
			gap = nil
		case list := <-s.resolved:
			open--
			for _, at := range list {
				if q := (question{at.Addr, s.doubts(at)}); at.Addr == "" || !known[q] {
					known[q], waiting = true, append(waiting, at)
					open++
				}
			}
		case a := <-s.answers:
			if open, gap = open-1, nil; !yield(a.Seed, a.members) {
				return
			}
		}
	}
}

func send[T any](ctx context.Context, to chan<- T, x T) {
	select {
	case to <- x:
	case <-ctx.Done():
	}
}

// addresses resolves an entry, and returns its addresses in random order. A failed lookup yields a Seed with the error.
func (s *survey) addresses(ctx context.Context, entry *seed) []Seed {
	list := entry.lookUp(ctx, &s.settings, "")
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func (s *survey) ask(ctx context.Context, at Seed) surveyed {
	if at.Tried { // the lookup has already failed, so there is no address to ask
		return surveyed{Seed: at}
	}
	members, err := s.exchange(ctx, at)
	at.note(err)
	return surveyed{at, members}
}

// doubts reports whether the node at an address must prove by its History that it is of this cluster. That is so for the
// address of a lost member, which another cluster may have taken over.
func (s *survey) doubts(at Seed) bool { return s.History != nil && slices.Contains(s.Former, at.Entry) }

// accept returns errNoHistory if a node of another cluster answers at a lost member's address.
func (s *survey) accept(at Seed, node introduction) error {
	ours := func(addr string) bool { return slices.Contains(s.Join, addr) }
	if s.doubts(at) && !s.History.includes(node, ours) {
		return errNoHistory
	}
	return nil
}

func (s *survey) exchange(ctx context.Context, at Seed) ([]Member, error) {
	if len(s.Keys) == 0 && !onLoopback(at.Addr) {
		return nil, errNeedsKeys
	}
	ctx, cancel := context.WithTimeout(ctx, surveyFor)
	defer cancel()
	c, err := s.dial(ctx, "tcp", at.Addr)
	if err != nil {
		return nil, &dialError{err}
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })() // makes reads and writes fail now
	out, in, err := s.identity.greet(c)
	if err == nil {
		err = s.identity.meet(c, &out, &in, func(node introduction) error { return s.accept(at, node) })
	}
	if err == nil {
		err = out.writeMessage(c, emptyState)
	}
	if err != nil {
		return nil, err
	}
	state, err := in.readMessage(c, func(int) error { return nil })
	if err == nil {
		err = check(state, msgPushPull)
	}
	if err != nil {
		return nil, err
	}
	return livingIn(state), nil
}

// livingIn returns the alive and suspect members in a push/pull message. The message must have passed check.
func livingIn(state []byte) (list []Member) {
	head, rest, _ := readMessage(state[1:])
	for range head.Nodes {
		var m message
		m, rest, _ = readMessage(rest)
		if s := memberlist.NodeStateType(m.State); (s == memberlist.StateAlive || s == memberlist.StateSuspect) && len(list) <= MaxMembers {
			node := memberlist.Node{Addr: m.Addr, Port: m.Port}
			list = append(list, Member{ID: m.Name, Addr: node.Address(), Meta: m.Meta})
		}
	}
	return list
}
