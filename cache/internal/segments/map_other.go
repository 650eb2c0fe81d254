//go:build !unix

package segments

// On this system all segments are on the heap.
const canMap = false

func mapBytes(int) []byte    { return nil }
func unmapBytes([]byte) bool { return false }
