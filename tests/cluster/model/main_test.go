// Package model compares the whole API of a Cache with a plain model of its documentation. A seed draws
// Options and calls, for three members and a client, in virtual time and without faults.
//
//	options_test.go    draws the Options; a new field needs a row there
//	calls_test.go      makes each call and compares its result; a new method needs a row there
//	model_test.go      says what the documentation promises
//	run_test.go        runs a sequence of calls
//	model_sim_test.go  draws the sequences, and shortens one that fails
package model

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
