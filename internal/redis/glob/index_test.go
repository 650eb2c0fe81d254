package glob

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestIndexAgreesWithAList(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	word := func(letters string) string {
		text := make([]byte, r.IntN(6))
		for i := range text {
			text[i] = letters[r.IntN(len(letters))]
		}
		return string(text)
	}
	var index Index
	var list []string
	for range 5000 {
		if pattern := word(`aaaabbbb**?[]\`); len(list) > r.IntN(80) {
			i := r.IntN(len(list))
			index.Remove(list[i])
			list = slices.Delete(list, i, i+1)
		} else if !slices.Contains(list, pattern) {
			index.Add(pattern)
			list = append(list, pattern)
		}
		key := word(`aaaabbbb*]\`)
		want := slices.DeleteFunc(slices.Clone(list), func(p string) bool { return !Match([]byte(p), []byte(key)) })
		slices.Sort(want)
		if got := slices.Sorted(index.Matching(key)); !slices.Equal(got, want) {
			t.Fatalf("of %q, the key %q matches %q, want %q", list, key, got, want)
		}
		if got, want := index.Worst(), worstOf(list); got != want {
			t.Fatalf("%q cost %+v, want %+v", list, got, want)
		}
	}
	for _, pattern := range list {
		index.Remove(pattern)
	}
	if len(index.root.children) > 0 {
		t.Errorf("the empty index keeps %d branches", len(index.root.children))
	}
}

// worstOf tries the prefix of each pattern as the key.
func worstOf(patterns []string) (worst Cost) {
	var prefixes [][]byte
	for _, pattern := range patterns {
		prefixes = append(prefixes, Prefix([]byte(pattern)))
	}
	for _, key := range prefixes {
		var cost Cost
		for i, prefix := range prefixes {
			if bytes.HasPrefix(key, prefix) {
				cost.Patterns++
				cost.Searched += searched(patterns[i])
			}
		}
		worst = Cost{max(worst.Patterns, cost.Patterns), max(worst.Searched, cost.Searched)}
	}
	return worst
}
