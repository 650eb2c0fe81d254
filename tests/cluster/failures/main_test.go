//go:build long

// Package failures tests clusters under crashes, pauses and network partitions.
package failures

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
