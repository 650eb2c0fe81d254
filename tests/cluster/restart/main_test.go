//go:build long

// Package restart tests what nodes with data folders keep across a stop of all of them.
package restart

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
