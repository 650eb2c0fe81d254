package local

import (
	"fmt"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/journal"
	"github.com/peercache/peercache/internal/node/requests/failure"
)

// outboxRef lets node.Behind find the forOutbox of a TextCache. Its name keeps it out of the API.
type outboxRef = node.Ref[any]

// forOutbox has the methods that only package outbox needs.
type forOutbox struct{ core *core }

// CheckKeys returns ErrKeyText if no key can have one of the texts. It accepts any text for a marshaler.
func (o forOutbox) CheckKeys(keys ...string) error {
	for i, key := range keys {
		if !o.core.keys.fields.canHave(key) {
			return fmt.Errorf("%w: text %d of %d for the cache %q, whose keys are (%s)", ErrKeyText, i+1, len(keys), o.core.name, o.core.shape)
		}
	}
	return nil
}

// CheckTags returns failure.ErrNoTags if these tags can name no value of this replica.
func (o forOutbox) CheckTags(tags ...string) error {
	if len(tags) == 0 || !o.core.lacksTags() {
		return nil
	}
	return fmt.Errorf("local: cache %q: %w: set Options.KeyTags or Tags, or use Delete or Clear", o.core.name, failure.ErrNoTags)
}

// KeyFields returns a key's field names, in lower case and without underscores, in the order of its text.
// An integer or a bool counts as one field, and a string or a marshaler as none.
func (o forOutbox) KeyFields() (names []string) {
	fields := o.core.keys.fields
	if len(fields) == 1 && fields[0].takesAnyText() {
		return nil
	}
	for _, field := range fields {
		names = append(names, field.name)
	}
	return names
}

// KeyKinds returns "integer", "bool", "string" or "marshaler" for each field in that order, or for a key that is no struct.
func (o forOutbox) KeyKinds() (kinds []string) {
	for _, field := range o.core.keys.fields {
		kinds = append(kinds, string(field.class))
	}
	return kinds
}

// Removal lets the outbox remove from several caches with one write.
func (o forOutbox) Removal(keys, tags []string, all bool) journal.Removal {
	return o.core.removal(keys, tags, all)
}
