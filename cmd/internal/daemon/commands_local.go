package daemon

import (
	"cmp"
	"context"
	"fmt"

	"github.com/peercache/peercache/internal/base/words"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/journal"
	"github.com/peercache/peercache/internal/node/operations/listing"
)

// A removal from a local cache must wait for every member. So the commands and the HTTP API first ask whether a name
// belongs to a local or a shared cache, and skip that wait for a shared one.

func (t *tool) findKind(ctx context.Context) listing.Kind {
	return node.Of(t.node).Listings.KindOf(ctx, t.args[0])
}

// isLocal reports whether the command's cache exists only as a local cache. It waits only briefly for the members, and
// returns false if their answers leave that open.
func (t *tool) isLocal(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, t.timeout/20)
	defer cancel()
	kind := node.Of(t.node).Listings.QuickKindOf(ctx, t.args[0])
	if kind.MayBeLocal && len(kind.Silent) > 0 {
		t.say("the cache may be local, and this command sees only shared ones: no answer from %s", words.Few(kind.Silent))
	}
	return kind.IsOnlyLocal
}

// remove removes keys or tags from a shared or a local cache, or all values if it gets neither. fromShared performs the
// removal from a shared cache.
func remove(ctx context.Context, n *node.Node, kind listing.Kind, keys, tags []string, fromShared func() error) error {
	var sharedErr error
	if !kind.IsOnlyLocal {
		sharedErr = fromShared()
	}
	if sharedErr != nil && kind.Shape == "" {
		return sharedErr
	}
	if err := cmp.Or(removeLocal(ctx, n, kind, keys, tags), sharedErr); err != nil {
		return err
	}
	for _, key := range keys {
		if err := n.Listings.CheckKey(ctx, kind, key); err != nil {
			return err
		}
	}
	return nil
}

func removeLocal(ctx context.Context, n *node.Node, kind listing.Kind, keys, tags []string) error {
	if !kind.MayBeLocal {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.Gate.Timeout(ctx))
	defer cancel()
	counts := n.Caches.GetOrUnlisted(kind.Cache).Counts
	removal := n.Journal.Removal(kind.Cache, counts, keys, tags, len(keys)+len(tags) == 0)
	if len(keys) > 0 && kind.Shape != "" { // pass the keys' format, because during a deploy replicas may format keys differently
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
