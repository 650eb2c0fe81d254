package failure

import (
	"errors"
	"slices"
	"strings"
)

// ErrorTypes makes and recognizes the errors whose types package cluster declares. Applications find
// them with errors.As, at any depth, so the node must create the public types themselves.
type ErrorTypes struct {
	NewPartial func(members []string) error
	AsPartial  func(err error) (members []string, ok bool)
	NewLoad    func(text string) error
	WrapLoad   func(cause error) error
	AsLoad     func(err error) (text string, ok bool)
	NewKeys    func(byKey map[string]error, first error) error
}

// KeysError combines the errors of several keys into one, and ignores misses. errs[i] belongs to keys[i]. It returns
// nil if no key has failed.
func (t *ErrorTypes) KeysError(keys []string, errs []error) error {
	var (
		byKey map[string]error
		first error
	)
	for i, err := range errs {
		if err == nil || IsMiss(err) {
			continue
		}
		if first == nil {
			first = err
			byKey = make(map[string]error)
		}
		byKey[strings.Clone(keys[i])] = err
	}
	if first == nil {
		return nil
	}
	return t.NewKeys(byKey, first)
}

// JoinPartial joins the PartialErrors of all keys into one, and puts the other errors into a
// KeysError. If there is only one key, it returns its error.
func (t *ErrorTypes) JoinPartial(keys []string, errs []error) error {
	if len(errs) == 1 {
		return errs[0]
	}
	var unconfirmed []string
	anyPartial := false
	for i, err := range errs {
		if names, ok := t.AsPartial(err); ok {
			errs[i] = nil
			anyPartial = true
			unconfirmed = append(unconfirmed, names...)
		}
	}
	failed := t.KeysError(keys, errs)
	if !anyPartial {
		return failed
	}
	slices.Sort(unconfirmed)
	partial := t.NewPartial(slices.Compact(unconfirmed))
	if failed == nil {
		return partial
	}
	return errors.Join(partial, failed)
}

// EndedWith reports whether err says that the awaited load of another reader has failed with reason. It compares the
// texts, because the owner passes on only those.
func (t *ErrorTypes) EndedWith(err, reason error) bool {
	text, ok := t.AsLoad(err)
	return ok && text == reason.Error()
}
