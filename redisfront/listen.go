package redisfront

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/peercache/peercache/internal/config/address"
	"github.com/peercache/peercache/internal/config/typed"
)

const socketMode = 0o660

// Listen opens a listener for Serve. The address is "host:port", a port on 127.0.0.1, or for a Unix
// socket "unix:PATH" or a path.
//
// Only the process's user and group can use a Unix socket. Listen replaces the socket file of a
// process that has died, but no other file. The listener's Close removes the file.
func Listen(ctx context.Context, addr string) (net.Listener, error) {
	network, at, err := parseAddress(typed.Trim(addr))
	if err != nil {
		return nil, err
	}
	var l net.Listener
	if network == "unix" {
		l, err = listenUnix(ctx, at)
	} else {
		l, err = new(net.ListenConfig).Listen(ctx, network, at)
	}
	if err != nil {
		return nil, fmt.Errorf("redisfront: %w", err)
	}
	return l, nil
}

func parseAddress(addr string) (network, at string, err error) {
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return "unix", strings.TrimPrefix(path, "//"), nil
	}
	if _, err := strconv.ParseUint(addr, 10, 16); err == nil {
		return "tcp", "127.0.0.1:" + addr, nil
	}
	const want = `expected "host:port" or "unix:PATH"`
	if strings.Contains(addr, "://") { // a URL may contain a password, so the error does not repeat it
		return "", "", errors.New("redisfront: the address is a URL: " + want)
	}
	if strings.ContainsAny(addr, `/\`) || strings.HasSuffix(addr, ".sock") {
		return "unix", addr, nil
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return "", "", fmt.Errorf("redisfront: the address is %q: %s", addr, want)
	}
	return "tcp", addr, nil
}

func listenUnix(ctx context.Context, path string) (net.Listener, error) {
	switch limit := len(syscall.RawSockaddrUnix{}.Path) - 1; {
	case path == "" || path[0] == '@' || path[0] == 0:
		return nil, errors.New("a Unix socket needs the path of a file, whose permissions keep other users out")
	case len(path) > limit:
		return nil, fmt.Errorf("the path of the Unix socket has %d bytes: the limit is %d", len(path), limit)
	}
	if err := removeStale(ctx, path); err != nil {
		return nil, err
	}
	l, err := (&net.ListenConfig{Control: restrictSocket}).Listen(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, socketMode); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// removeStale removes a socket file at which nothing listens.
func removeStale(ctx context.Context, path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return nil // the file does not exist, or Listen will report the same error
	}
	if info.Mode().Type() != fs.ModeSocket {
		return fmt.Errorf("%s exists, and is no socket", path)
	}
	c, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "unix", path)
	switch {
	case err == nil:
		_ = c.Close()
		return fmt.Errorf("another process listens at %s", path)
	case !address.IsErrno(err, syscall.ECONNREFUSED):
		return fmt.Errorf("another process may listen at %s: %w", path, err)
	}
	return os.Remove(path)
}

// isLocal reports whether only this host can reach an address.
func isLocal(a net.Addr) bool {
	tcp, ok := a.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback() || a.Network() == "unix"
}
