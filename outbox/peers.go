package outbox

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
)

// servicePrefix, followed by a follower's random ID, names the service that returns the follower's view of the cluster.
// Because of the ID, another process with the same node name cannot answer for that follower.
const servicePrefix = "peercache/outbox/v1/"

// peers finds out which followers are in this node's cluster.
type peers struct {
	node     *cluster.Node
	follower string

	mu        sync.Mutex        // guards the fields below
	epoch     uint64            // counts the members that have come or gone
	hasMet    bool              // another member has come or gone
	changedAt map[string]uint64 // by member: the epoch in which it last came or went
}

// watch records each membership event, and returns when the channel is closed.
func (p *peers) watch(events <-chan cluster.Event) {
	for event := range events {
		p.mu.Lock()
		p.epoch++
		p.hasMet = p.hasMet || event.Name != p.node.Name()
		p.changedAt[event.Name] = p.epoch
		p.mu.Unlock()
	}
}

func (p *peers) currentEpoch() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.epoch
}

// forgetChanges forgets the joins and leaves up to an epoch, so that hasStayed no longer holds them against a member.
func (p *peers) forgetChanges(upTo uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.changedAt, func(_ string, epoch uint64) bool { return epoch <= upTo })
}

// hasStayed reports whether another node is a member, and has neither joined nor left since the changes that were last forgotten.
func (p *peers) hasStayed(name string) bool {
	_, isMember := node.Of(p.node).Ring()[name]
	p.mu.Lock()
	defer p.mu.Unlock()
	return isMember && name != p.node.Name() && p.changedAt[name] == 0
}

// isAlone reports whether the node has known no other member since the follower's start.
func (p *peers) isAlone() bool {
	members := p.node.Members()
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(members) == 1 && !p.hasMet
}

// hasNeverUsed reports whether a shared cache has no entry on this node, and no load can be on its way.
func (p *peers) hasNeverUsed(name string) bool {
	node := p.node.Stats()
	cache, isOpen := node.Unwritten[name]
	if !isOpen {
		cache, isOpen = node.Caches[name]
	}
	return isOpen && !cache.Local && node.Clients == 0 && cache.Entries == 0 && cache.Misses+cache.Loads+cache.Writes == 0
}

// view returns a hash of the serving members, a space, and the epoch. The epoch reveals a member that went and came back.
func (p *peers) view() string {
	var names []byte
	for _, member := range p.node.Members() {
		if member.State == "alive" || member.State == "leaving" {
			names = append(names, member.Name+"/"...)
		}
	}
	return fmt.Sprintf("%x %d", xxhash.Sum64(names), p.currentEpoch())
}

// survey returns the views of the followers that answer and have this node's members, by the IDs of their registrations.
func (p *peers) survey(ctx context.Context, followers ...registration) map[int64]string {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	own := p.view()
	answers := make([][]byte, len(followers))
	var asking sync.WaitGroup
	for i, other := range followers {
		if other.Follower == p.follower {
			answers[i] = []byte(own)
			continue
		}
		asking.Go(func() {
			answers[i], _ = node.Of(p.node).Asks.Ask(ctx, other.Node, servicePrefix+other.Follower, "") // a follower that does not answer counts as outside this cluster
		})
	}
	asking.Wait()
	members, _, _ := strings.Cut(own, " ")
	views := make(map[int64]string)
	for i, answer := range answers {
		if strings.HasPrefix(string(answer), members+" ") {
			views[followers[i].ID] = string(answer)
		}
	}
	return views
}

func (p *peers) reaches(ctx context.Context, other registration) bool {
	return len(p.survey(ctx, other)) > 0
}
