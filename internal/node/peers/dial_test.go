package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
)

func TestRefused(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := ln.Addr().String()
	_ = ln.Close()
	_, err = net.Dial("tcp", addr)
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
