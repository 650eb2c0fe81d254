package authority

import (
	"cmp"
	"slices"
)

// ranking has one value for each member, such as the end of its lease, in ascending order. So finding the value that a
// quorum has reached needs no scan. The caller remembers which value belongs to which member.
type ranking[T cmp.Ordered] []T

// raise replaces the value old with to if that is higher, keeps the order, and returns the higher. old must be in r.
func (r ranking[T]) raise(old, to T) T {
	if to <= old {
		return old
	}
	from, _ := slices.BinarySearch(r, old)
	end, _ := slices.BinarySearch(r, to)
	copy(r[from:], r[from+1:end])
	r[end-1] = to
	return to
}

// reachedBy returns the highest value that count members have reached, or zero if there are fewer. count is at least 1.
func (r ranking[T]) reachedBy(count int) (value T) {
	if count > len(r) {
		return value
	}
	return r[len(r)-count]
}
