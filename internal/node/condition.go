package node

import (
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/node/failure"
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

// unmet reports whether the owner has said that the key has no value to replace, or has one although it
// must not. It checks the stamp first, so no earlier attempt has taken effect either.
func (o *writeOp) unmet() bool {
	switch o.answer.Status {
	case protocol.Missing:
		return o.write.If.Kind == protocol.IfPresent
	case protocol.Changed:
		return o.answer.Exists
	}
	return false
}

var (
	errMissingDeleted = fmt.Errorf("%w: %w", failure.ErrNotFound, failure.ErrDeleted)
	errMissingInDoubt = fmt.Errorf("%w: %w", failure.ErrNotFound, failure.ErrMaybeDeleted)
)

// whyMissing returns the error of a Set that has found no value to replace.
func whyMissing(a *protocol.Answer) error {
	switch {
	case a.DeletionPossible:
		return errMissingInDoubt
	case a.DeletionKnown:
		return errMissingDeleted
	}
	return failure.ErrNotFound
}
