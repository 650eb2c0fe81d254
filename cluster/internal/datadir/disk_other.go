//go:build !(linux || darwin || freebsd || netbsd || openbsd || dragonfly || windows)

package datadir

import (
	"errors"
	"fmt"
	"os"
	"runtime"
)

func lock(string) (*os.File, error) {
	return nil, fmt.Errorf("a folder cannot be locked on %s: %w", runtime.GOOS, errors.ErrUnsupported)
}

func rename(from, to string) error { return os.Rename(from, to) }
func syncFolder(string) error      { return errors.ErrUnsupported }
func isFull(error) bool            { return false }
