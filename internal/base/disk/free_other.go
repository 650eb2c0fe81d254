//go:build !(linux || darwin || freebsd || windows)

package disk

func freeBytes(string) (free uint64, known bool) { return 0, false }
