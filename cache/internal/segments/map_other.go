//go:build !unix

package segments

// canMap is false because this system has no mmap, so all segments are on the Go heap.
const canMap = false

func mapBytes(int) []byte    { return nil }
func unmapBytes([]byte) bool { return false }
