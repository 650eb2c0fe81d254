package pubsub

import (
	"fmt"
	"strings"
)

// maxSearched limits the bytes after the first stars of the patterns that one channel may be compared with
// (glob.Cost.Searched). Matching must be quick, because it holds up the node's connections.
const maxSearched = 32 << 10

// insert adds channels or patterns to the subscription and to the node's index, and returns those that are new to the
// subscription. It does not tell the peers. After an error it has added none.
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
		name = strings.Clone(name) // do not keep alive a longer string that name may be a slice of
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

// checkInterest returns ErrTooMany if this node subscribes to too many names of a kind, or its patterns are too costly to match.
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

// delete removes channels or patterns from the subscription and from the node's index, and returns those that it had.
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
