package metrics

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/state/registry"
)

const (
	// maxCaches is how many caches have series of their own. A cluster has up to 4,096 caches, and
	// an application may let strangers choose their names.
	maxCaches = 100
	// maxUnwritten is how many more have them before their first write.
	maxUnwritten = 20
	// otherCaches is the label of all further ones.
	otherCaches = "(others)"
)

// labels gives caches their labels. A cache keeps its label, because counters must not fall.
//
// Unwritten caches have a limit of their own, so that made-up names take no label from a cache with
// entries. A cache can therefore leave otherCaches, once, with its first write.
type labels struct {
	mu                 sync.Mutex // guards what follows
	written, unwritten map[string]bool
	waiting            map[string]cluster.CacheStats // the unwritten caches in otherCaches, as last read
	left               sum                           // what those that have left had added to otherCaches
}

// sum has a value for each of ofCaches.
type sum []float64

func (total sum) plus(s *cluster.CacheStats) sum {
	if total == nil {
		total = make(sum, len(ofCaches))
	}
	for i := range ofCaches {
		total[i] += ofCaches[i].value(s)
	}
	return total
}

// read returns a node's figures, and those of its caches added up by label.
func (l *labels) read(node *cluster.Node) (cluster.Stats, map[string]sum) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.written == nil {
		l.written, l.unwritten, l.waiting = make(map[string]bool), make(map[string]bool), make(map[string]cluster.CacheStats)
	}
	all := node.Stats() // under the lock, or an older reading could follow a newer one
	hideOwnReads(all.Caches)
	hideOwnReads(all.Unwritten)
	names := slices.Sorted(maps.Keys(all.Caches))
	for _, name := range names {
		if before, waited := l.waiting[name]; waited && l.of(name, l.written, maxCaches) != otherCaches {
			l.left = l.left.plus(&before)
		}
		delete(l.waiting, name)
	}
	sums := make(map[string]sum)
	if l.left != nil {
		sums[otherCaches] = slices.Clone(l.left)
	}
	for _, name := range names {
		s, label := all.Caches[name], l.of(name, l.written, maxCaches)
		sums[label] = sums[label].plus(&s)
	}
	for _, name := range slices.Sorted(maps.Keys(all.Unwritten)) {
		s, known, limit := all.Unwritten[name], l.unwritten, maxUnwritten
		if s.Local { // it has entries, but is never written
			known, limit = l.written, maxCaches
		}
		label := l.of(name, known, limit)
		if sums[label] = sums[label].plus(&s); label == otherCaches {
			l.waiting[name] = s
		}
	}
	return all, sums
}

// hideOwnReads keeps the reads that the node makes for Change, and for the renewals of sessions, out of every hit ratio.
func hideOwnReads(caches map[string]cluster.CacheStats) {
	for _, name := range []string{registry.MarksCache, registry.SessionEndsCache} {
		if own, ok := caches[name]; ok {
			own.HitsOwned, own.HitsBackup, own.HitsNear, own.HitsPeer, own.Misses = 0, 0, 0, 0, 0
			caches[name] = own
		}
	}
}

// of returns the label of a cache. Two caches may have the same one. A new label is noted in known,
// up to a limit. The caller holds mu.
func (l *labels) of(name string, known map[string]bool, limit int) string {
	label := valid(name)
	switch {
	case known[label]:
	case name != "" && len(known) < limit:
		known[label] = true
	case !l.unwritten[label]:
		return otherCaches
	}
	return label
}

// valid replaces bytes that Prometheus refuses. With one of them it would get no metrics at all.
func valid(name string) string { return strings.ToValidUTF8(name, "\uFFFD") }
