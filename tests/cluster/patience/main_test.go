//go:build long

// Package patience tests clusters whose nodes are paused, starved or cut off, and may come back.
package patience

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
