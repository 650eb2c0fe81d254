// Package disk finds out whether a folder could take a file, before that file is needed.
package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Check returns why a file of that size could not be written in a folder, or nil. It leaves nothing there.
func Check(dir string, size int64) error {
	if free, known := freeBytes(dir); known && free < uint64(size) {
		return fmt.Errorf("%s has %d MiB free, and the entries need up to %d MiB", dir, free>>20, size>>20+1)
	}
	path := filepath.Join(dir, "peercache-probe")
	_ = os.Remove(path) // a crash may have left it
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(make([]byte, 4096)) // a quota does not show in the free space
	return errors.Join(err, file.Close(), os.Remove(path))
}
