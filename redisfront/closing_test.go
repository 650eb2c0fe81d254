package redisfront

import (
	"github.com/peercache/peercache/internal/symptoms"
)

// expectClosed checks that the server has closed one connection for each of the reasons, and no other.
func (f *front) expectClosed(reasons ...string) {
	f.t.Helper()
	closed := f.Stats().Closed
	for _, reason := range reasons {
		closed[reason]--
	}
	for _, rest := range closed {
		if rest != 0 {
			f.t.Errorf("the closed connections are %v, want only %v", f.Stats().Closed, reasons)
			return
		}
	}
}

func (f *front) symptoms() symptoms.Report { return symptoms.Of(f.node).Report() }
