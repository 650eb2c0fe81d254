package redisfront

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/redis/layout"
)

// ClusterPatterns returns the patterns that the Redis listeners of a node's cluster use. With them a
// tool or a client of the cluster can start a Server that has the same keys.
//
// The error is a plain cluster.ErrNotFound if no listener has made its patterns known. It is also an error
// if the listeners differ in where a key is, or if a pattern has a Go function for its tags.
func ClusterPatterns(ctx context.Context, node *cluster.Node) ([]Pattern, error) {
	cache, err := cluster.NewCache(node, layout.Cache, cluster.Options[[]byte]{})
	if err != nil {
		return nil, fmt.Errorf("redisfront: %w", err)
	}
	stored, err := cache.Get(ctx, layout.Key)
	if err != nil {
		return nil, fmt.Errorf("redisfront: the patterns of the cluster are not known: %w", err)
	}
	r := layout.Decode(stored)
	if r == nil {
		return nil, errors.New("redisfront: the record of the cluster's patterns is damaged")
	}
	if text, conflict := r.Difference(); conflict {
		return nil, errors.New("redisfront: the nodes have different patterns: " + text)
	}
	var patterns []Pattern
	for _, l := range r.InForce {
		p := Pattern{Match: string(l.Prefix) + "*", DB: l.DB, Cache: string(l.Cache), KeepDeleted: l.KeepDeleted, TTL: l.TTL, Reserve: cmp.Or(l.Reserve, -1)}
		if l.Tags == funcTags {
			return nil, fmt.Errorf("redisfront: the pattern %q gets its tags from a Go function, which only its own process has", p.Match)
		}
		if l.Tags != "" {
			err = errors.Join(err, p.setTags(string(l.Tags)))
		}
		patterns = append(patterns, p)
	}
	if err != nil {
		return nil, fmt.Errorf("redisfront: the tags of the cluster's patterns: %w", err)
	}
	return patterns, nil
}

// layoutOf converts patterns to the form in which listeners announce them to each other.
func layoutOf(patterns []Pattern) layout.Layout {
	var all []layout.Pattern
	for _, p := range patterns {
		all = append(all, layout.Pattern{
			Place:       p.place(),
			KeepDeleted: p.KeepDeleted, TTL: p.TTL, Reserve: p.reserve(), Tags: layout.Text(p.tagsSource()),
		})
	}
	return layout.New(all)
}
