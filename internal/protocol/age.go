package protocol

// A value's version also gives its age, since it contains the time of the write. So a Touch that must keep the age takes no
// version from the clock, but the next free one after the value's. That is still above all earlier writes of the key, and
// below all later ones. When the two sides of a partition merge, a Set therefore wins against such a Touch.

// touched returns the version that a value gets from a Touch that keeps its age.
func touched(version uint64) uint64 {
	if ByLoader(version) {
		return version + VersionStep
	}
	return (version/VersionStep+1)*VersionStep + touchRemainder
}

// SameAge reports whether two versions of a key are less than a millisecond apart, as they are after a Touch that keeps the
// value's age.
func SameAge(earlier, later uint64) bool { return later-earlier < sameAgeWithin }

// followTouch lets the running and queued refreshes of a value stay valid after a Touch has changed its version.
// Otherwise a value that is touched more often than its loader can finish would never be refreshed.
func (k *key) followTouch(from, to uint64) {
	for _, l := range k.loads {
		if l.over != 0 && l.over == from {
			l.over = to
		}
	}
	for _, w := range k.queue {
		if read := &w.call.If.Read; w.call.refreshes && read.Entry == from {
			read.Entry = to
		}
	}
}
