package daemon

import (
	"context"
	"fmt"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/listing"
	"github.com/peercache/peercache/internal/words"
)

// The removal from a local cache needs every member. So the commands first ask what kind of cache a name stands for, and
// spare a shared cache that wait.

func (t *tool) findKind(ctx context.Context) listing.Kind {
	return node.Of(t.node).Listings.KindOf(ctx, t.args[0])
}

// removeLocal ends the values of some keys or tags in a local cache, or all values if it gets neither.
func (t *tool) removeLocal(ctx context.Context, kind listing.Kind, keys, tags []string) error {
	if !kind.MayBeLocal {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	n, name := node.Of(t.node), t.args[0]
	counts := n.Parts().Caches.GetOrUnlisted(name).Counts
	removal := n.Journal.Removal(name, counts, keys, tags, len(keys)+len(tags) == 0)
	if len(keys) > 0 && kind.Shape != "" { // during a deploy, other replicas may give the row another text
		removal = removal.WithShape(kind.Shape)
	}
	err := journal.Remove(ctx, removal)
	if err != nil && len(kind.Silent) > 0 {
		err = fmt.Errorf("no answer from %s: %w", words.Few(kind.Silent), err)
	}
	if err != nil {
		return fmt.Errorf("local caches of this name may still serve old values: %w", err)
	}
	return nil
}

// removeKey deletes a key from either kind of cache. A local cache does not tell whether it had a value, and counts as if it had.
func (t *tool) removeKey(ctx context.Context, kind listing.Kind, key string) (had bool, err error) {
	if !kind.IsOnlyLocal {
		if had, err = t.cache.Remove(ctx, key); err != nil {
			return false, err
		}
	}
	if err := t.removeLocal(ctx, kind, []string{key}, nil); err != nil {
		return false, err
	}
	return had || kind.Shape != "", node.Of(t.node).Listings.CheckKey(ctx, kind, key)
}
