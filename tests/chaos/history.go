package main

import (
	"fmt"
	"slices"
	"time"
)

// history has all writes of one entry, which may overlap. It knows what a read may find.
type history []*write

// write is a call that stores a text, or removes the entry if the text is empty.
type write struct {
	text      string
	began     time.Time
	confirmed time.Time // zero while the call runs, and after an error: it may take effect at any time
}

func (w *write) confirmedBefore(t time.Time) bool {
	return !w.confirmed.IsZero() && w.confirmed.Before(t)
}

// judge returns errLost or errWrong if a read must not find that text. The read has to see
// all writes that were confirmed before a time, which is usually its start.
func (h history) judge(found string, sees time.Time) error {
	var allowed []string
	if !slices.ContainsFunc(h, func(w *write) bool { return w.confirmedBefore(sees) }) {
		allowed = append(allowed, "")
	}
	for _, w := range h {
		replaces := func(later *write) bool { return w.confirmedBefore(later.began) && later.confirmedBefore(sees) }
		if !slices.ContainsFunc(h, replaces) {
			allowed = append(allowed, w.text)
		}
	}
	switch {
	case slices.Contains(allowed, found):
		return nil
	case found == "":
		return fmt.Errorf("%w: found nothing, want one of %q", errLost, allowed)
	}
	return fmt.Errorf("%w: found %q, want one of %q", errWrong, found, allowed)
}
