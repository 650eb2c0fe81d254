//go:build long

// Package coherence tests that random calls never read a stale value while nodes come and go.
package coherence

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
