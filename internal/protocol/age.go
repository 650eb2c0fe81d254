package protocol

// A value's version is also its age, which every copy has. So a Touch that must keep the age
// takes no version from the clock, but the next free one after the value's. That is still above all earlier writes
// of the key, and below all later ones. Of two sides of a partition, a Set then wins against such a Touch.

// touched returns the version that follows after a Touch that keeps the age.
func touched(version uint64) uint64 {
	if ByLoader(version) {
		return version + VersionStep
	}
	return (version/VersionStep+1)*VersionStep + touchRemainder
}

// SameAge reports whether a later version of a key is as old as an earlier one, as it is after a Touch.
func SameAge(earlier, later uint64) bool { return later-earlier < sameAgeWithin }

// followTouch lets the refreshes of a value go on after a Touch has changed its version. Otherwise a value
// that is touched more often than its loader takes would never be replaced.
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
