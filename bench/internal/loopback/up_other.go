//go:build !linux

package loopback

import "errors"

// Up fails, because only Linux has such networks.
func Up() error { return errors.New("loopback: a network of its own is only known on Linux") }
