//go:build !(linux || darwin || freebsd || netbsd || openbsd || dragonfly || windows)

package datadir

import (
	"errors"
	"fmt"
	"os"
	"runtime"
)

func lock(*os.File) error {
	return fmt.Errorf("a directory cannot be locked on %s: %w", runtime.GOOS, errors.ErrUnsupported)
}

func isUnsupported(err error) bool { return errors.Is(err, errors.ErrUnsupported) }

func rename(from, to string) error { return os.Rename(from, to) }
func syncDir(string) error         { return errors.ErrUnsupported }
func isFull(error) bool            { return false }
