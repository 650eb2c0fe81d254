//go:build long

package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/peercache/peercache/tests/tools/testutil"
)

func TestRefused(t *testing.T) {
	_, err := net.Dial("tcp", testutil.Loopback(testutil.FreePort(t)))
	if !Refused(fmt.Errorf("wire: %w", err)) {
		t.Errorf("%v is a refusal", err)
	}
	for _, err := range []error{
		nil, context.DeadlineExceeded, ErrReplaced,
		&net.OpError{Op: "dial", Err: syscall.EADDRNOTAVAIL}, // no local port is left
		&net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH},
		&net.OpError{Op: "dial", Err: syscall.ETIMEDOUT}, // a full backlog
		&net.OpError{Op: "dial", Err: syscall.ECONNRESET},
		&net.OpError{Op: "read", Err: syscall.ECONNREFUSED},
		errors.New("connection refused"),
	} {
		if Refused(err) {
			t.Errorf("%v is no refusal", err)
		}
	}
}
