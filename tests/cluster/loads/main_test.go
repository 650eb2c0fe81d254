//go:build long

// Package loads tests local and shared caches in front of a source that is slow, stalls, and has few connections.
package loads

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
