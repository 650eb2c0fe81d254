// Package mistakes turns on the deliberate mistakes of testdata/mistakes, one at a time.
// With a mistake on, the test must find an error. That shows that the test can fail, and
// that the line which the mistake changes is needed.
//
// The product's source has no trace of the mistakes. They are in a build only if the
// command tests/tools/mistakes/go makes it.
package mistakes

import (
	"sync/atomic"
	"time"
)

var (
	made  atomic.Pointer[string]
	count atomic.Uint64
)

// Make turns on the mistake of that name, or none if it is empty, and turns off the one
// before.
func Make(name string) { made.Store(&name) }

// Made reports whether the mistake of that name is on.
func Made(name string) bool {
	m := made.Load()
	return m != nil && *m == name
}

// Count returns how often it was called, for mistakes that are made now and then.
func Count() uint64 { return count.Add(1) }

// Sleep waits, for mistakes that come late.
func Sleep(milliseconds uint64) { time.Sleep(time.Duration(milliseconds) * time.Millisecond) }
