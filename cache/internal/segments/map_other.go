//go:build !unix

package segments

// On this system all segments are on the heap.

func mapBytes(int) []byte    { return nil }
func unmapBytes([]byte) bool { return false }
