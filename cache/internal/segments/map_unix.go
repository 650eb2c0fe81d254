//go:build unix

package segments

import "syscall"

const canMap = true

// mapBytes returns memory outside Go's heap, or nil.
func mapBytes(bytes int) []byte {
	mapped, err := syscall.Mmap(-1, 0, bytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil
	}
	return mapped
}

func unmapBytes(mapped []byte) bool { return syscall.Munmap(mapped) == nil }
