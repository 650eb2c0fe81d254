package transfer

import (
	"fmt"
	"io"
	"strings"
)

// Pattern is one -redis-cache setting of the cluster's nodes: the keys with Prefix in database DB are kept in Cache.
type Pattern struct {
	DB     int
	Prefix string
	Cache  string
}

func (p Pattern) String() string {
	return fmt.Sprintf("the pattern %q of database %d (cache %q)", p.Prefix+"*", p.DB, p.Cache)
}

// findPattern returns the index of the longest pattern that matches a key, as on a node, or -1.
func findPattern(patterns []Pattern, db int, key []byte) int {
	best := -1
	for i, p := range patterns {
		matches := p.DB == db && strings.HasPrefix(string(key), p.Prefix)
		if matches && (best < 0 || len(p.Prefix) > len(patterns[best].Prefix)) {
			best = i
		}
	}
	return best
}

// groups counts the source's keys that are selected for the copy, by -prefix and by the nodes' patterns.
type groups struct {
	prefixes  []string
	patterns  []Pattern
	byPrefix  []int
	byPattern []int
	noPattern int
}

func newGroups(prefixes []string, patterns []Pattern) groups {
	return groups{prefixes: prefixes, patterns: patterns, byPrefix: make([]int, len(prefixes)), byPattern: make([]int, len(patterns))}
}

func (g *groups) add(db int, keys [][]byte) {
	for _, key := range keys {
		for i, prefix := range g.prefixes {
			if strings.HasPrefix(string(key), prefix) {
				g.byPrefix[i]++
			}
		}
		if i := findPattern(g.patterns, db, key); i >= 0 {
			g.byPattern[i]++
		} else {
			g.noPattern++
		}
	}
}

func (g *groups) unmatchedPrefixes() (list []string) {
	for i, prefix := range g.prefixes {
		if g.byPrefix[i] == 0 {
			list = append(list, prefix)
		}
	}
	return list
}

func (g *groups) print(w io.Writer) {
	if len(g.prefixes)+len(g.patterns) == 0 {
		return
	}
	fmt.Fprintln(w, "Of the chosen keys in the source:")
	for i, prefix := range g.prefixes {
		fmt.Fprintf(w, "%9d  have the prefix %q\n", g.byPrefix[i], prefix)
	}
	for i, p := range g.patterns {
		fmt.Fprintf(w, "%9d  match %v\n", g.byPattern[i], p)
	}
	if len(g.patterns) > 0 && g.noPattern > 0 {
		fmt.Fprintf(w, "%9d  match no pattern\n", g.noPattern)
	}
}

func (g *groups) warnings() (list []string) {
	for _, prefix := range g.unmatchedPrefixes() {
		list = append(list, fmt.Sprintf("No key has the prefix %q. Check its spelling, and the database.", prefix))
	}
	for i, p := range g.patterns {
		if g.byPattern[i] == 0 {
			list = append(list, fmt.Sprintf("No chosen key matches %v. Check the pattern, -db and -prefix.", p))
		}
	}
	return list
}
