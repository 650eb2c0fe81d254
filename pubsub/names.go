package pubsub

import (
	"fmt"
	"strings"
)

// maxSearched limits glob.Cost.Searched for a node's patterns, because they are matched while connections wait.
const maxSearched = 32 << 10

// insert adds names to this node's interest, and returns those that the subscription did not have.
// After an error it has added none.
func (s *Subscription) insert(kind kind, names []string) (added []string, err error) {
	b, local := s.bus, s.bus.local[kind]
	if _, open := b.subscriptions[s]; !open {
		return nil, s.buffer.why()
	}
	if s.names[kind] == nil {
		s.names[kind] = make(map[string]struct{})
	}
	for _, name := range names {
		if _, has := s.names[kind][name]; has {
			continue
		}
		name = strings.Clone(name) // it may be a part of something long
		if local[name] == nil {
			local[name] = make(map[*Subscription]struct{})
			if kind == byPattern {
				b.patterns.Add(name)
			}
		}
		local[name][s] = struct{}{}
		s.names[kind][name] = struct{}{}
		added = append(added, name)
		if err := b.checkInterest(kind); err != nil {
			s.delete(kind, added)
			return nil, err
		}
	}
	return added, nil
}

// checkInterest returns an error if this node's names of a kind are over a limit.
func (b *Bus) checkInterest(kind kind) error {
	const alike = "%w patterns that begin with the same plain text, or with none: the limit is %d %s"
	switch cost := b.patterns.Worst(); {
	case len(b.local[kind]) > MaxChannels:
		return fmt.Errorf("%w %ss: the limit is %d on a node", ErrTooMany, kindNames[kind], MaxChannels)
	case cost.Patterns > MaxPatterns:
		return fmt.Errorf(alike, ErrTooMany, MaxPatterns, "on a node")
	case cost.Searched > maxSearched:
		return fmt.Errorf(alike, ErrTooMany, maxSearched, "bytes after their first stars on a node")
	}
	return nil
}

// delete is the opposite of insert.
func (s *Subscription) delete(kind kind, names []string) (deleted []string) {
	local := s.bus.local[kind]
	for _, name := range names {
		if _, has := s.names[kind][name]; !has {
			continue
		}
		delete(s.names[kind], name)
		delete(local[name], s)
		if len(local[name]) == 0 {
			delete(local, name)
			if kind == byPattern {
				s.bus.patterns.Remove(name)
			}
		}
		deleted = append(deleted, name)
	}
	if countNames(s.names) == 0 {
		s.promised, s.reached = false, false
	}
	return deleted
}
