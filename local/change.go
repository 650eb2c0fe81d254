package local

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/journal"
)

var errEmptyTag = errors.New("local: a tag is empty")

// ForKeys returns a target for cluster.Node.Change that names some keys. Name the key of an inserted row too, because the
// cache remembers missing rows. A call with over 500 keys and tags of one cache invalidates all its values.
func (c *Cache[K, V]) ForKeys(keys ...K) cluster.Target {
	return c.core.target(c.removalOf(keys), nil)
}

// ForTags returns a target for the values that have one of the tags before the commit, see Options.KeyTags and Tags.
func (c *Cache[K, V]) ForTags(tags ...string) cluster.Target {
	return c.core.target(c.core.removal(nil, tags, false), checkTags(tags))
}

// ForAll returns a target for all values of the cache.
func (c *Cache[K, V]) ForAll() cluster.Target {
	return c.core.target(c.core.removal(nil, nil, true), nil)
}

// Delete invalidates the values of some keys on all replicas, also those of running queries. It is for a source that has
// already changed, so reads may be behind until it returns. After an error, the node goes on trying.
func (c *Cache[K, V]) Delete(ctx context.Context, keys ...K) error {
	return journal.Delete(ctx, c.removalOf(keys))
}

// InvalidateTags is Delete for the values that have one of the tags.
func (c *Cache[K, V]) InvalidateTags(ctx context.Context, tags ...string) error {
	return c.ByText().InvalidateTags(ctx, tags...)
}

// Clear is Delete for all values.
func (c *Cache[K, V]) Clear(ctx context.Context) error { return c.ByText().Clear(ctx) }

// ByText returns the cache for a caller that has the keys as text, such as outbox.Follow.
func (c *Cache[K, V]) ByText() *TextCache { return &TextCache{c.core} }

// ErrKeyText means that TextCache.Delete has got a text that no key of the cache can have, such as "07" for an integer.
// The other keys have been removed, so repeating the call does not help.
var ErrKeyText = errors.New("local: no key of the cache can have this text")

// TextCache removes the values of a local cache by the text of their keys. It implements outbox.Cache.
type TextCache struct{ core *core }

// Name returns the cache's name.
func (t *TextCache) Name() string { return t.core.name }

// Delete is Cache.Delete for keys in the format of the package comment. If it has removed them, and one is a text that no
// key can have, it returns ErrKeyText. The texts of marshalers are not checked.
func (t *TextCache) Delete(ctx context.Context, keys ...string) error {
	if err := journal.Delete(ctx, t.core.removal(keys, nil, false)); err != nil {
		return err
	}
	return t.CheckKeys(keys...)
}

// CheckKeys returns ErrKeyText if one of the texts is that of no key. It removes nothing.
func (t *TextCache) CheckKeys(keys ...string) error {
	for i, key := range keys {
		if !t.core.keys.fields.canHave(key) {
			return fmt.Errorf("%w: text %d of %d for the cache %q, whose keys are (%s)", ErrKeyText, i+1, len(keys), t.core.name, t.core.shape)
		}
	}
	return nil
}

// InvalidateTags is Cache.InvalidateTags.
func (t *TextCache) InvalidateTags(ctx context.Context, tags ...string) error {
	return errors.Join(checkTags(tags), journal.Delete(ctx, t.core.removal(nil, tags, false)))
}

// Clear is Cache.Clear.
func (t *TextCache) Clear(ctx context.Context) error {
	return journal.Delete(ctx, t.core.removal(nil, nil, true))
}

// KeyFields returns the names of a struct key's fields in the order of its text, in lower case and without underscores.
// An integer or a bool counts as one field. If the key may have any text, there is none.
func (t *TextCache) KeyFields() (names []string) {
	fields := t.core.keys.fields
	if len(fields) == 1 && fields[0].takesAnyText() {
		return nil
	}
	for _, field := range fields {
		names = append(names, field.name)
	}
	return names
}

// KeyKinds returns "integer", "bool", "string" or "marshaler" for each field of a key, in the order of its text.
// A key that is no struct counts as one field.
func (t *TextCache) KeyKinds() (kinds []string) {
	for _, field := range t.core.keys.fields {
		kinds = append(kinds, string(field.class))
	}
	return kinds
}

// Removal lets package outbox remove from several caches with one write. Other packages cannot use its result.
func (t *TextCache) Removal(keys, tags []string, all bool) journal.Removal {
	return t.core.removal(keys, tags, all)
}

// removalOf leaves out the keys that have no text, because their values are never kept.
func (c *Cache[K, V]) removalOf(keys []K) journal.Removal {
	var texts []string
	for _, key := range keys {
		if text, err := c.core.keys.text(key); err == nil {
			texts = append(texts, text)
		}
	}
	return c.core.removal(texts, nil, false).WithShape(c.core.shape)
}

func checkTags(tags []string) error {
	if slices.Contains(tags, "") {
		return errEmptyTag
	}
	return nil
}

func (c *core) removal(keys, tags []string, all bool) journal.Removal {
	if len(tags) > 0 && c.o.Tags == nil && c.o.KeyTags == nil && !c.warnedOfTags.Swap(true) {
		c.parts.Log.Warn("cluster: a change names tags of a local cache that has neither KeyTags nor Tags, so it invalidates no value", "cache", c.name)
	}
	return c.parts.Journal.Removal(c.name, c.counts, keys, tags, all)
}

func (c *core) target(r journal.Removal, err error) (t cluster.Target) {
	*node.Behind(&t) = node.Of(c.node).Changes.LocalTarget(r, c.o.ChangeTimeout, err)
	return t
}
