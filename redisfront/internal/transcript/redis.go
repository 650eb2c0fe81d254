package transcript

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// StartRedis runs redis-server on a Unix socket until the test ends, and speaks RESP3 with it.
func StartRedis(t *testing.T) Server {
	dir := t.TempDir()
	socket := filepath.Join(dir, "s")
	redis := exec.CommandContext(t.Context(), "redis-server", "--port", "0", "--unixsocket", socket, "--save", "", "--dir", dir)
	if err := redis.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = redis.Wait() })

	conn, err := net.Dial("unix", socket)
	for deadline := time.Now().Add(time.Minute); err != nil; conn, err = net.Dial("unix", socket) {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Cleanup(func() { conn.Close() })
	in := bufio.NewReader(conn)
	server := func(args [][]byte) resp.Reply {
		request := fmt.Appendf(nil, "*%d\r\n", len(args))
		for _, arg := range args {
			request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
		}
		if _, err := conn.Write(request); err != nil {
			t.Fatal(err)
		}
		return readReply(t, in)
	}
	server(Words("HELLO 3"))
	return server
}

func readReply(t *testing.T, in *bufio.Reader) resp.Reply {
	line, err := in.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	text := line[1 : len(line)-2]
	n, _ := strconv.ParseInt(text, 10, 64)
	var list resp.Reply
	switch line[0] {
	case '_':
		return resp.Reply{}
	case '+':
		return resp.Status(text)
	case '-':
		return resp.Error(text)
	case ':':
		return resp.Int(n)
	case ',':
		return resp.Reply{Type: resp.TypeDouble, Bytes: []byte(text)}
	case '$':
		data := make([]byte, n+2)
		if _, err := io.ReadFull(in, data); err != nil {
			t.Fatal(err)
		}
		return resp.Bulk(data[:n])
	case '*':
		list.Type = resp.TypeArray
	case '~':
		list.Type = resp.TypeSet
	case '%':
		list.Type, n = resp.TypeMap, 2*n
	default:
		t.Fatalf("unexpected reply %q", line)
	}
	for range n {
		list.Items = append(list.Items, readReply(t, in))
	}
	return list
}
