package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/words"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/listing"
)

// target is a key that the page asks for. It travels in the body of a request, because paths are
// logged.
type target struct {
	Cache string `json:"cache"`
	Key   string `json:"key"`
}

// place says where a key lives.
type place struct {
	Slot    int      `json:"slot"`
	Owner   string   `json:"owner"`
	Backups []string `json:"backups"`
	Copies  []copyOf `json:"copies"`
	Silent  []string `json:"silent"` // members that did not say what they have
}

type copyOf struct {
	Node string `json:"node"`
	*cluster.Held
}

// find asks all members whether they have a copy of a key.
func (d *dashboard) find(ctx context.Context, t target) (*place, error) {
	own := d.node.Where(t.Cache, t.Key)
	p := &place{Slot: own.Slot, Owner: own.Owner, Backups: own.Backups}
	var mu sync.Mutex // guards p and known
	known := false
	askAll(ctx, d, "where", func(string) any { return t }, func(member string, a held, err error) {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err != nil:
			p.Silent = append(p.Silent, member)
		case a.Held != nil:
			p.Copies = append(p.Copies, copyOf{member, a.Held})
		}
		known = known || a.Known || a.Held != nil
	})
	if len(p.Copies) == 0 && d.isLocal(ctx, t.Cache) {
		return nil, errLocal
	}
	if !known && len(p.Silent) == 0 {
		return nil, &problem{http.StatusNotFound, "no node has a cache of that name"}
	}
	if d.node.Stats().InMinority || hasLoss(d.monitor.Verdict(ctx)) { // otherwise the members have all that a dropped one has
		p.Silent = append(p.Silent, d.droppedForSilence()...)
	}
	slices.Sort(p.Silent)
	slices.SortFunc(p.Copies, func(a, b copyOf) int { return cmp.Compare(a.Node, b.Node) })
	return p, nil
}

var errLocal = &problem{http.StatusConflict, listing.ErrLocal.Error()}

// isLocal reports whether a name stands for a local cache. It asks the members only if this node cannot tell.
func (d *dashboard) isLocal(ctx context.Context, cache string) bool {
	listings := node.Of(d.node).Listings
	if listings.KnowsAsShared(cache) {
		return false
	}
	own := d.node.Stats()
	return applicationCaches(&own)[cache].Local || listings.KindOf(ctx, cache).IsOnlyLocal
}

// held is what a member has of a key.
type held struct {
	Known bool          `json:"known"` // it knows the cache
	Held  *cluster.Held `json:"held"`
}

func (d *dashboard) where(_ context.Context, t target) (held, error) {
	_, known := d.node.Stats().Caches[t.Cache]
	return held{known, d.node.Where(t.Cache, t.Key).Held}, nil
}

// shown is a key as the page shows it.
func (d *dashboard) shown(cache, key string) string {
	const most = 60
	n := most
	inFull := d.showsKeysOf(cache)
	if !inFull {
		n = min(len(key)/4, 4)
	}
	start := fmt.Sprintf("%.*s", n, key)
	if inFull && start == key {
		return words.Printable(key)
	}
	return words.Printable(start) + "…"
}

// showsKeysOf reports whether the keys of a cache may be shown in full.
func (d *dashboard) showsKeysOf(cache string) bool {
	for name := range strings.SplitSeq(d.o.ShowKeysOf, ",") {
		if cache != "" && strings.TrimSpace(name) == cache { // the empty name stands for many caches
			return true
		}
	}
	return d.o.ShowKeys
}
