// Package calls tests the methods of Node and Cache on whole clusters.
package calls

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
