package gossip

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// Two clusters may have the same keys and label, and an address may pass from one to the other. So nodes with a History
// identify themselves and their cluster on each stream, after the handshake. The listening side goes first. The dialing
// side sends nothing more unless it accepts that node. addressee.go does the same job for UDP packets.

// History tells a cluster from others with the same Keys and Label. See Config.History. The zero
// History is ready for use.
type History struct {
	mu sync.Mutex // guards runs
	// runs are the IDs of the oldest processes that have ever been in the cluster, oldest first. Members merge their
	// lists, so the IDs outlive those processes, and both sides of a network partition have them.
	runs []uint64
}

const maxRuns = 16

// newRun returns an ID for a process that starts now: the Unix time, followed by 32 random bits. IDs thus sort by age.
func newRun() uint64 { return uint64(time.Now().Unix())<<32 | uint64(rand.Uint32()) }

func (h *History) list() []uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.runs // safe to share, because merge replaces the slice and never changes it
}

func (h *History) merge(runs ...uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.runs, runs))))
	h.runs = all[:min(len(all), maxRuns)]
}

// introduction is the message with which a node identifies itself and its cluster on a new stream. Later versions may
// add fields.
type introduction struct {
	ID   uint64 // the hash of the node's ID; see hashID
	Runs []uint64
	// Lone means that the node has never seen another member. It waits only for the addresses in Seeds, which do not answer.
	Lone  bool
	Seeds []string
}

const (
	// introduces is the first byte of the random name that a node with a History has in the handshake. No other node's
	// name begins with it.
	introduces = '+'
	// maxIntroduction is the size limit, in bytes, of the message with which a node identifies itself.
	maxIntroduction = 64 << 10
	maxLoneSeeds    = 256
)

var (
	errNoHistory = &strangerError{why: "it shares no history with this cluster"}
	errNotMember = errors.New("another node answers at its address")
)

func hashID(id string) uint64 {
	h := fnv.New64a()
	_, _ = io.WriteString(h, id) // does not fail
	return h.Sum64()
}

// includes reports whether a node belongs to this cluster, which it does if they share a process ID. A node that has never
// seen a member also belongs if all its seeds are addresses for which ours returns true, because it may be the cluster's
// first node after a restart.
func (h *History) includes(node introduction, ours func(addr string) bool) bool {
	runs := h.list()
	return len(runs) == 0 || // only a Survey knows no process ID, until it has met a node with a History
		slices.ContainsFunc(node.Runs, func(run uint64) bool { return slices.Contains(runs, run) }) ||
		node.Lone && !slices.ContainsFunc(node.Seeds, func(addr string) bool { return !ours(addr) })
}

func acceptAny(introduction) error { return nil }

// meet exchanges introductions on a stream that this node has dialed, if both sides have a History. It sends its own only
// if accept approves the other node's.
func (id *identity) meet(s io.ReadWriter, out, in *sealer, accept func(introduction) error) error {
	if !out.introduced {
		return nil
	}
	theirs, err := readIntroduction(s, in)
	if err == nil {
		err = accept(theirs)
	}
	if err != nil {
		return err
	}
	id.history.merge(theirs.Runs...)
	return id.introduce().write(s, out)
}

// welcome exchanges introductions on a stream that the other node has dialed, if both sides have a History.
func (id *identity) welcome(s io.ReadWriter, out, in *sealer) error {
	if !out.introduced {
		return nil
	}
	if err := id.introduce().write(s, out); err != nil {
		return err
	}
	theirs, err := readIntroduction(s, in)
	if err == nil {
		id.history.merge(theirs.Runs...)
	}
	return err
}

func (x introduction) write(w io.Writer, out *sealer) error {
	b, err := json.Marshal(x)
	if err != nil {
		return err
	}
	return out.writeMessage(w, b)
}

func readIntroduction(r io.Reader, in *sealer) (x introduction, err error) {
	size := 0
	b, err := in.readMessage(r, func(n int) error {
		if size += n; size > maxIntroduction {
			return fmt.Errorf("%w: an introduction is over the limit of %d bytes", errDamaged, maxIntroduction)
		}
		return nil
	})
	if err == nil && json.Unmarshal(b, &x) != nil {
		err = fmt.Errorf("%w: an introduction cannot be read", errDamaged)
	}
	return x, err
}

// introduce returns this node's introduction.
func (g *Gossip) introduce() introduction {
	x := introduction{ID: hashID(g.cfg.ID), Runs: g.cfg.History.list()}
	if g.members.hadAny() {
		return x
	}
	var awaited []string
	for _, s := range g.Seeds() {
		switch {
		case s.Self && isAddress(s.Entry):
		// This seed is unresolved or answers, or there are too many. The node may yet find a cluster, so it is not Lone.
		case s.Addr == "" || s.Err == nil || len(awaited) == maxLoneSeeds:
			return x
		default:
			awaited = append(awaited, s.Addr)
		}
	}
	x.Lone, x.Seeds = true, awaited
	return x
}

// isAddress reports whether an entry of Config.Join is a literal IP address, rather than a name to look up.
func isAddress(entry string) bool {
	s, err := parseEntry(entry)
	return err == nil && s.kind == byAddress
}

// accept returns an error unless this node may talk to the one that answers at an address. member is
// the ID that memberlist expects there, if any.
func (g *Gossip) accept(addr, member string, node introduction) error {
	if member != "" {
		if node.ID != hashID(member) {
			return errNotMember
		}
		return nil
	}
	inJoin := func(addr string) bool {
		return slices.ContainsFunc(g.Seeds(), func(s Seed) bool { return s.Addr == addr })
	}
	ours := func(addr string) bool { return addr == g.Addr() || inJoin(addr) || len(g.members.at(addr)) > 0 }
	same := func(id string) bool { return hashID(id) == node.ID }
	if inJoin(addr) || slices.ContainsFunc(g.members.at(addr), same) || g.cfg.History.includes(node, ours) {
		return nil
	}
	if g.members.refuse(addr, node.ID) {
		g.cfg.Logger.Warn("gossip: the node at a lost member's address is refused: "+errNoHistory.why, "addr", addr)
	}
	return errNoHistory
}
