package redisfront

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// claimed is a listener on loopback that claims another address.
type claimed struct {
	net.Listener
	addr net.Addr
}

func (c claimed) Addr() net.Addr { return c.addr }

func TestOnlyLocalListenersWorkWithoutAPassword(t *testing.T) {
	node := startNodes(t, 1)[0]
	for _, ip := range []net.IP{net.IPv4zero, net.IPv6unspecified, net.IPv4(192, 0, 2, 1)} {
		for _, password := range []string{"", "secret"} {
			l, err := Listen(t.Context(), "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			public := claimed{l, &net.TCPAddr{IP: ip, Port: 1}}
			if password != "" {
				f := serveOn(t, node, Options{Password: password}, public)
				f.addr = l.Addr()
				f.dial().talk("AUTH secret => +OK")
			} else if err := serve(t, node, Options{}).Serve(public); err == nil || !strings.Contains(err.Error(), "password") {
				t.Errorf("%s without a password: %v", ip, err)
			}
		}
	}
}

func certificate(t *testing.T) (server, client *tls.Config) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{"localhost"}, NotAfter: time.Now().Add(24 * time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	leaf, _ := x509.ParseCertificate(der)
	client = &tls.Config{ServerName: "localhost", RootCAs: x509.NewCertPool()}
	client.RootCAs.AddCert(leaf)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}, client
}

func TestTLS(t *testing.T) {
	server, client := certificate(t)
	f := startOne(t, Options{TLS: server, Password: "secret", ClientTimeout: generous})
	f.dial().talk("AUTH secret => closed")
	f.expectErrors("protocol", 1)
	f.wrap(tls.Client(f.dial(), client)).pipe("AUTH secret => +OK\n" +
		strings.Repeat("ECHO "+strings.Repeat("v", 20000)+" => v…\n", 600) + "QUIT => +OK \n PING => closed")

	f = startOne(t, Options{TLS: server, ClientTimeout: time.Millisecond})
	if reply := f.dial().next(); reply != "closed" {
		t.Errorf("a client without a handshake gets %q", reply)
	}
}

func TestAddresses(t *testing.T) {
	for addr, want := range map[string]string{
		"localhost:7": "tcp localhost:7", ":7": "tcp :7", "[::1]:7": "tcp [::1]:7", "7": "tcp 127.0.0.1:7",
		"unix:a": "unix a", "unix:///a/b": "unix /a/b", "./a": "unix ./a", "a.sock": "unix a.sock",
		"": " ", "localhost": " ", "redis://:secret@host:7": " ",
	} {
		network, at, err := parseAddress(addr)
		if network+" "+at != want || (err != nil) != (want == " ") || err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%q gives %q, %q, %v", addr, network, at, err)
		}
	}
}

func TestUnixSocket(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("files have no modes")
	}
	dir := t.TempDir()
	t.Chdir(dir) // a whole path may be too long
	refused := func(addr, want string) {
		t.Helper()
		if _, err := Listen(t.Context(), addr); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20s: got %v, want an error with %q", addr, err, want)
		}
	}
	dead, err := Listen(t.Context(), "unix:s")
	if err != nil {
		t.Fatal(err)
	}
	dead.(*net.UnixListener).SetUnlinkOnClose(false)
	_ = dead.Close()
	l, err := Listen(t.Context(), "unix:s")
	if err != nil {
		t.Fatalf("a stale socket is not replaced: %v", err)
	}
	if info, err := os.Stat("s"); err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("the socket is %v, %v", info, err)
	}
	server, _ := certificate(t)
	f := serveOn(t, startNodes(t, 1)[0], Options{TLS: server}, l)
	refused("unix:s", "another process")
	f.dial().talk("PING => +PONG")
	_ = f.Close()
	if _, err := os.Stat(filepath.Join(dir, "s")); err == nil {
		t.Error("the socket stays after Close")
	}

	if err := os.WriteFile("file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	refused("./file", "no socket")
	refused("unix:"+strings.Repeat("a", 200), "the limit is 10")
	refused("unix:@abstract", "path of a file")
}

func TestShutdownAnswersCommandsInFlight(t *testing.T) {
	begun, release := make(chan struct{}), make(chan struct{})
	f := startOne(t, hooked(func(string) {
		close(begun)
		<-release
	}))
	idle, busy := f.dial(), f.dial()
	idle.talk("PING => +PONG")
	busy.send("SET p:k v\r\nGET p:k\r\n")
	<-begun
	done := make(chan error)
	go func() { done <- f.Shutdown(t.Context()) }()
	idle.expect("an idle client", idle.next(), "closed")
	close(release)
	busy.expect("a busy client", busy.next()+" "+busy.next()+" "+busy.next(), "+OK v closed")
	if err := <-done; err != nil {
		t.Error(err)
	}
	l, err := Listen(t.Context(), "127.0.0.1:0")
	if err != nil || f.Serve(l) != nil {
		t.Errorf("Serve after Shutdown has failed, or Listen: %v", err)
	}
}

func TestShutdownEndsWithItsContext(t *testing.T) {
	f := startOne(t, Options{ClientTimeout: time.Hour})
	f.dialInMemory().send("PING\r\n") // and never reads
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if err := f.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
