// Package disk checks in advance whether a file could be written to a directory.
package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Check returns an error if a file of size bytes could not be written to a directory. It leaves no file behind.
func Check(dir string, size int64) error {
	if free, known := freeBytes(dir); known && free < uint64(size) {
		return fmt.Errorf("%s has %d MiB free, and the entries need up to %d MiB", dir, free>>20, size>>20+1)
	}
	path := filepath.Join(dir, "peercache-probe")
	_ = os.Remove(path) // a crash may have left an earlier probe file
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(make([]byte, 4096)) // test a real write, because the free space does not reflect quotas
	return errors.Join(err, file.Close(), os.Remove(path))
}
