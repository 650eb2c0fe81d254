//go:build !replay

package replay

import "testing"

// On says whether this build has the overlay.
const On = false

// Begin does nothing without the overlay.
func Begin(*testing.T, uint64) (end func()) { return func() {} }

// Collect does nothing without the overlay.
func Collect() {}
