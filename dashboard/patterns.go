package dashboard

import (
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/layout"
)

// isOwnCache reports whether a cache has no values of the application.
func isOwnCache(name string) bool { return name == probeCache || name == layout.Cache }

// patternTrouble says how the patterns of the cluster's Redis listeners differ, or returns nil.
func (d *dashboard) patternTrouble(ctx context.Context, s *cluster.Stats) *verdict {
	if _, used := s.Caches[layout.Cache]; !used {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askFor/4) // the report of the record's owner has it too
	defer cancel()
	records, _ := cluster.NewCache(d.node, layout.Cache, cluster.Options[[]byte]{}) // the name is valid
	stored, _ := records.Get(ctx, layout.Key)
	r := layout.Decode(stored)
	// If all listeners have crashed, none removes their claims.
	if r == nil || !slices.ContainsFunc(r.Claims, func(c layout.Claim) bool { return time.Since(time.UnixMilli(c.Renewed)) < kept }) {
		return nil
	}
	switch text, conflict := r.Difference(); {
	case conflict:
		return &verdict{Level: "bad", Title: "The Redis patterns differ", Text: text + ". Commands on these keys fail until all nodes have the same patterns."}
	case text != "":
		return &verdict{Level: "warn", Title: "The options of a Redis pattern differ", Text: text + "."}
	}
	return nil
}

// ofPatterns lists what the serving nodes say of the patterns. They all read one record, so the first will do.
func (s *state) ofPatterns(members map[string]*member) []verdict {
	for _, n := range s.Nodes {
		if m := members[n.Name]; n.State == "alive" && m != nil && m.Patterns != nil {
			return []verdict{{Level: m.Patterns.Level, Title: printable(m.Patterns.Title), Text: printable(m.Patterns.Text)}}
		}
	}
	return nil
}
