//go:build long

package transfer

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// If the cluster is gone, each further command would wait for its own timeout.
func TestFirstFailureEndsTheBatch(t *testing.T) {
	client, server := net.Pipe()
	defer server.Close()
	go func() { _, _ = io.Copy(io.Discard, server) }()
	go func() { _, _ = io.WriteString(server, "-UNAVAILABLE no owner\r\n") }()
	w := writer{job: &job{}, conn: &conn{Conn: redis.NewConn(client, time.Minute, 0), name: "the cluster"}, checklist: &checklist{}}
	it := item{key: []byte("k"), kind: "string", value: []any{[]byte("v")}}
	if err := w.write([]item{it, it}); err == nil || !strings.Contains(err.Error(), "UNAVAILABLE") {
		t.Errorf("got %v, want the first reply", err)
	}
}
