package transcript

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"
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
	server := func(args [][]byte) string {
		request := fmt.Appendf(nil, "*%d\r\n", len(args))
		for _, arg := range args {
			request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
		}
		if _, err := conn.Write(request); err != nil {
			t.Fatal(err)
		}
		return Format(t, in)
	}
	server(Words("HELLO 3"))
	return server
}

var scriptSHA = regexp.MustCompile(` script: [0-9a-f]{40}`)

// Format reads a reply in RESP3, and returns it as one line. It sorts the members of a set, and leaves out a script's SHA.
func Format(t *testing.T, in *bufio.Reader) string {
	line, err := in.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	text := line[1 : len(line)-2]
	n, _ := strconv.Atoi(text)
	readItems := func(count int) (items []string) {
		for range count {
			items = append(items, Format(t, in))
		}
		return items
	}
	switch line[0] {
	case '_':
		return "nil"
	case '+', ',':
		return line[:1] + text
	case '-':
		return "-" + scriptSHA.ReplaceAllString(text, "")
	case ':':
		return text
	case '$':
		data := make([]byte, n+2)
		if _, err := io.ReadFull(in, data); err != nil {
			t.Fatal(err)
		}
		return strconv.Quote(string(data[:n]))
	case '*':
		return fmt.Sprint(readItems(n))
	case '~':
		return fmt.Sprint("set", slices.Sorted(slices.Values(readItems(n))))
	case '%':
		return fmt.Sprint("map", readItems(2*n))
	}
	t.Fatalf("unexpected reply %q", line)
	return ""
}
