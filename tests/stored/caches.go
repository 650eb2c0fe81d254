package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/peercache/peercache/cluster"
)

func init() { writers = append(writers, writeValues, writeRemovals, writeRows(openLoaded)) }

// ttl is how long values live, unless they say otherwise.
const ttl = time.Hour

// value has the kinds of fields that applications often store.
type value struct {
	Key   string
	ID    int64          `json:"id,omitempty"`
	Text  string         `json:"text,omitempty"`
	Bytes []byte         `json:"bytes,omitempty"`
	At    time.Time      `json:"at,omitzero"`
	Level slog.Level     `json:"level,omitempty"` // an enum with names
	Extra map[string]any `json:"extra,omitempty"`
}

func valueOf(key string) value {
	return value{
		Key: key, ID: 1<<53 + 1, Text: `<"é">`, Bytes: []byte{0, 0xff}, At: time.Unix(1, 1).UTC(), Level: slog.LevelWarn,
		Extra: map[string]any{"price": 0.1, "list": []any{true, nil, "3"}},
	}
}

var rawValues = map[string][]byte{"empty": {}, "\x00\xff key": {0, 0xff}}

// valueCaches has a cache for each built-in encoding.
type valueCaches struct {
	structs *cluster.Cache[value]
	raw     *cluster.Cache[[]byte]
	texts   *cluster.Cache[string]
	numbers *cluster.Cache[int]
}

func openValues(n *cluster.Node) (c valueCaches, err error) {
	var errs [4]error
	c.structs, errs[0] = cluster.NewCache(n, "structs", cluster.Options[value]{TTL: ttl})
	c.raw, errs[1] = cluster.NewCache(n, "raw", cluster.Options[[]byte]{})
	c.texts, errs[2] = cluster.NewCache(n, "texts", cluster.Options[string]{Reserve: 0.05})
	c.numbers, errs[3] = cluster.NewCache(n, "numbers", cluster.Options[int]{})
	return c, errors.Join(errs[:]...)
}

func writeValues(ctx context.Context, n *cluster.Node, _ *manifest) error {
	c, err := openValues(n)
	if err != nil {
		return err
	}
	_, updateErr := c.structs.Update(ctx, "updated", func(value, bool) (value, error) { return valueOf("updated"), nil })
	_, addErr := cluster.Add(ctx, c.numbers, "sum", -41)
	errs := []error{
		updateErr, addErr,
		c.texts.Set(ctx, "text", "é"),
		c.structs.Set(ctx, "set", valueOf("overwritten")),
		c.structs.Set(ctx, "set", valueOf("set")),
		c.structs.Set(ctx, "touched", valueOf("touched")),
		c.structs.Touch(ctx, "touched", 2*ttl),
		c.structs.Set(ctx, "expired", valueOf("expired"), cluster.TTL(downtime/2)),
	}
	for key, raw := range rawValues {
		errs = append(errs, c.raw.Set(ctx, key, raw))
	}
	return errors.Join(errs...)
}

// downtime is how long after the stop the test starts the nodes.
const downtime = 2 * time.Minute

// keepDeleted has the settings with which values are removed.
var keepDeleted = []time.Duration{0, 10 * time.Minute}

// openRemovals returns a second cache for the clear, because with KeepDeleted a clear refuses all writes for a while.
func openRemovals(n *cluster.Node, keep time.Duration) (c, cleared *cluster.Cache[string], err error) {
	noTags := func(string, string) []string { return nil } // only values from Set have tags
	o := cluster.Options[string]{TTL: ttl, KeepDeleted: keep, Tags: noTags}
	c, err = cluster.NewCache(n, "removals-"+keep.String(), o)
	cleared, clearedErr := cluster.NewCache(n, "cleared-"+keep.String(), o)
	return c, cleared, errors.Join(err, clearedErr)
}

// writeRemovals removes values in each way, and leaves some.
func writeRemovals(ctx context.Context, n *cluster.Node, _ *manifest) error {
	for _, keep := range keepDeleted {
		c, cleared, err := openRemovals(n, keep)
		if err != nil {
			return err
		}
		err = errors.Join(
			cleared.Set(ctx, "cleared", "old"),
			cleared.Clear(ctx),
			c.Set(ctx, "deleted", "old"),
			c.Delete(ctx, "deleted"),
			c.Set(ctx, "invalidated", "old", cluster.Tags("valid", "invalid")),
			c.InvalidateTags(ctx, "invalid"),
			c.Set(ctx, "tagged", "stays", cluster.Tags("valid", "other")),
			c.Set(ctx, "untagged", "stays"),
		)
		if err != nil {
			return err
		}
	}
	return nil
}

func openLoaded(n *cluster.Node) (*cluster.Cache[value], error) {
	return cluster.NewCache(n, "loaded", cluster.Options[value]{TTL: ttl, NegativeTTL: ttl})
}

// writeRows lets a cache store a loaded row, and the lack of one.
func writeRows(open func(*cluster.Node) (*cluster.Cache[value], error)) func(context.Context, *cluster.Node, *manifest) error {
	return func(ctx context.Context, n *cluster.Node, _ *manifest) error {
		c, err := open(n)
		if err != nil {
			return err
		}
		_, err = c.GetOrLoad(ctx, "missing", func(context.Context) (value, error) { return value{}, cluster.ErrNotFound })
		if !errors.Is(err, cluster.ErrNotFound) {
			return fmt.Errorf("the missing row of %s: %v", c.Name(), err)
		}
		_, err = c.GetOrLoad(ctx, "row", func(context.Context) (value, error) { return valueOf("row"), nil })
		return err
	}
}
