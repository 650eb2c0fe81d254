package glob

import (
	"bytes"
	"iter"
	"slices"
	"strings"
)

// Index finds the patterns that match a key. It compares the key only with the patterns whose Prefix the key
// begins with. Its zero value is empty.
type Index struct{ root branch }

// Cost measures the work of matching one key against the patterns in an Index.
type Cost struct {
	Patterns int
	// Searched is the total length of those patterns after their first star. Backtracking may compare these bytes
	// again at each byte of the key.
	Searched int
}

// branch is a node of a radix tree. The labels from the root to a branch spell the prefix of its patterns.
// Except for the root, a branch has a pattern or at least two children.
type branch struct {
	label    string
	children []*branch
	initials []byte // the first byte of each child's label
	patterns []string
	searched int  // the sum of Cost.Searched over this branch's patterns
	worst    Cost // the highest cost of any key in this branch and below it
}

// Add adds a pattern that the index does not have.
func (x *Index) Add(pattern string) { x.root.add(string(Prefix([]byte(pattern))), pattern) }

// Remove removes a pattern that the index has.
func (x *Index) Remove(pattern string) { x.root.remove(string(Prefix([]byte(pattern))), pattern) }

// Worst returns the highest cost of matching any one key. Each field of Cost is maximized separately.
func (x *Index) Worst() Cost { return x.root.worst }

// Matching yields the patterns that match a key.
func (x *Index) Matching(key string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for b, rest := &x.root, key; b != nil && strings.HasPrefix(rest, b.label); b = b.child(rest) {
			rest = rest[len(b.label):]
			for _, pattern := range b.patterns {
				if Match([]byte(pattern), []byte(key)) && !yield(pattern) {
					return
				}
			}
		}
	}
}

// child returns the child whose label has the same first byte as text, or nil.
func (b *branch) child(text string) *branch {
	if text == "" {
		return nil
	}
	if i := bytes.IndexByte(b.initials, text[0]); i >= 0 {
		return b.children[i]
	}
	return nil
}

// add inserts a pattern into this subtree. rest is the part of the pattern's literal prefix that follows the
// branch's label.
func (b *branch) add(rest, pattern string) {
	defer b.measure()
	if rest == "" {
		b.patterns = append(b.patterns, pattern)
		b.searched += searched(pattern)
		return
	}
	child := b.child(rest)
	if child == nil {
		child = &branch{label: rest}
		b.children = append(b.children, child)
		b.initials = append(b.initials, rest[0])
	}
	shared := 0
	for shared < min(len(rest), len(child.label)) && rest[shared] == child.label[shared] {
		shared++
	}
	if shared < len(child.label) {
		child.split(shared)
	}
	child.add(rest[shared:], pattern)
}

// split cuts the branch's label at an offset. A new child gets the rest of the label, and all of the branch's
// patterns and children.
func (b *branch) split(at int) {
	tail := *b
	tail.label = b.label[at:]
	*b = branch{label: b.label[:at], children: []*branch{&tail}, initials: []byte{tail.label[0]}}
}

func (b *branch) remove(rest, pattern string) {
	defer b.measure()
	if rest == "" {
		i := slices.Index(b.patterns, pattern)
		b.patterns = slices.Delete(b.patterns, i, i+1)
		b.searched -= searched(pattern)
		if len(b.patterns) < cap(b.patterns)/4 {
			b.patterns = slices.Clone(b.patterns)
		}
		return
	}
	i := bytes.IndexByte(b.initials, rest[0])
	child := b.children[i]
	child.remove(rest[len(child.label):], pattern)
	if len(child.patterns) > 0 {
		return
	}
	switch len(child.children) {
	case 0:
		b.children = slices.Delete(b.children, i, i+1)
		b.initials = slices.Delete(b.initials, i, i+1)
	case 1:
		onlyChild := child.children[0]
		onlyChild.label = child.label + onlyChild.label
		b.children[i] = onlyChild
	}
}

// measure recomputes the branch's worst-case cost after the branch or one of its children has changed.
func (b *branch) measure() {
	var below Cost
	for _, child := range b.children {
		below.Patterns = max(below.Patterns, child.worst.Patterns)
		below.Searched = max(below.Searched, child.worst.Searched)
	}
	b.worst = Cost{Patterns: len(b.patterns) + below.Patterns, Searched: b.searched + below.Searched}
}

func searched(pattern string) int {
	_, afterStar, _ := strings.Cut(pattern, "*")
	return len(afterStar)
}
