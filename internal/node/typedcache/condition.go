package typedcache

import (
	"errors"

	"github.com/peercache/peercache/internal/protocol"
)

// IfAbsent is documented at cluster.IfAbsent.
func IfAbsent() SetOption { return IfVersion(Version{}) }

// IfPresent is documented at cluster.IfPresent.
func IfPresent() SetOption { return SetOption{only: protocol.Condition{Kind: protocol.IfPresent}} }

// IfVersion makes a Set store its value only if nothing has changed since a read, as SetIf does.
func IfVersion(read Version) SetOption { return SetOption{only: protocol.UnchangedSince(read.on)} }

var errConditions = errors.New("cluster: Set takes one of IfAbsent, IfPresent and IfVersion, and other calls take none")

// oneCondition returns the condition of a call: the given one, or the one in the options.
func oneCondition(given protocol.Condition, opts []SetOption) (protocol.Condition, error) {
	for i := range opts {
		if opts[i].only.Kind == protocol.Always {
			continue
		}
		if given.Kind != protocol.Always {
			return protocol.Condition{}, errConditions
		}
		given = opts[i].only
	}
	return given, nil
}

// noCondition returns an error if the options have a condition.
func noCondition(opts []SetOption) error {
	for i := range opts {
		if opts[i].only.Kind != protocol.Always {
			return errConditions
		}
	}
	return nil
}
