//go:build long

// Package membership tests how nodes start, join and leave, and whom they let in.
package membership

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
