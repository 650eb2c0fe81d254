//go:build long && unix

package daemon

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// sidecarArgs leave entries without a backup, so that only a handover keeps them. The times are
// generous, because the machine may be busy.
func sidecarArgs(more ...string) []string {
	return append(strings.Fields("-bind 127.0.0.1:0 -http off -redis 127.0.0.1:0 -backups 0 -near-ttl 0 -request-timeout 30s -leave-timeout 30s"), more...)
}

func startSidecar(t *testing.T, args ...string) *program {
	t.Helper()
	return startAs(t, Peercache, func(*exec.Cmd) {}, sidecarArgs(args...)...)
}

// startChild starts peercache with -leave-with-stdin. It returns the parent's ends of standard
// input and standard error.
func startChild(t *testing.T, args ...string) (p *program, stdin io.Closer, stderr io.ReadCloser) {
	t.Helper()
	p = startAs(t, Peercache, func(cmd *exec.Cmd) {
		var err1, err2 error
		cmd.Stderr = nil
		stdin, err1 = cmd.StdinPipe()
		stderr, err2 = cmd.StderrPipe()
		if err1 != nil || err2 != nil {
			t.Fatal(err1, err2)
		}
	}, sidecarArgs(append(args, "-leave-with-stdin")...)...)
	return p, stdin, stderr
}

func (p *program) signal(t *testing.T, s os.Signal) {
	t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
}

func (p *program) endsWith(t *testing.T, want int) {
	t.Helper()
	if status := p.ends(t); status != want {
		t.Fatalf("%v, want the exit status %d\n%s", p.cmd.ProcessState, want, p.stderr.String())
	}
}

func until(t *testing.T, what string, f func() bool) {
	t.Helper()
	(&inProcess{t: t}).until(what, f)
}

const someKeys = 64 // each of two nodes owns some

func (c *redisClient) setKeys() {
	c.t.Helper()
	for i := range someKeys {
		c.want(fmt.Sprintf("SET k%d v%[1]d.", i), "+OK")
	}
}

func (c *redisClient) wantKeys() {
	c.t.Helper()
	for i := range someKeys {
		c.want(fmt.Sprint("GET k", i), fmt.Sprintf("v%d.", i))
	}
}

// A node answers until it has left. Each write that it has confirmed is on the other node then.
func TestProcessRedisSurvivesSIGTERM(t *testing.T) {
	slow.Programs(t)
	socket := socketPath(t)
	n1 := startSidecar(t).accepts(t)
	n2 := startSidecar(t, "-join", n1.line.Gossip, "-redis", "unix://"+socket).accepts(t)
	if n2.line.Redis != socket || n2.line.HTTP != "" {
		t.Fatalf("first line %+v", n2.line)
	}
	c := dialRedis(t, socket)
	c.setKeys()
	n2.signal(t, syscall.SIGTERM)
	late := 0
	for ; ; late++ {
		if c.send(fmt.Sprintf("SET late%d v", late)); c.reply() != "+OK" {
			break
		}
	}
	n2.endsWith(t, exitOK)
	t.Logf("%d writes after the signal", late)
	c = dialRedis(t, n1.line.Redis)
	c.wantKeys()
	for i := range late {
		c.want(fmt.Sprint("GET late", i), "v")
	}
	if _, err := os.Stat(filepath.Dir(socket)); !os.IsNotExist(err) {
		t.Errorf("the socket's directory is left: %v", err)
	}
	if log := n2.stderr.String(); !strings.Contains(log, "peercache: leaving") || strings.Contains(log, "demo-node") {
		t.Errorf("log: %s", log)
	}
}

// A leave that waits for the other node does not keep clients waiting, not even new ones.
func TestProcessAnswersWhileItLeaves(t *testing.T) {
	slow.Programs(t)
	n1 := startSidecar(t).accepts(t)
	n2 := startSidecar(t, "-join", n1.line.Gossip).accepts(t)
	n1.signal(t, syscall.SIGSTOP)
	n2.signal(t, syscall.SIGTERM)
	until(t, "leaving", func() bool { return strings.Contains(n2.stderr.String(), "cluster: leaving") })
	dialRedis(t, n2.line.Redis).want("PING", "+PONG")
	n2.signal(t, syscall.SIGINT)
	n2.endsWith(t, exitFailed)
}

// The child outlasts Ctrl-C and a closed terminal. When its parent is killed, all three pipes
// break, and it hands its entries over.
func TestProcessLeavesWithStdin(t *testing.T) {
	slow.Programs(t)
	n1 := startSidecar(t).accepts(t)
	n2, stdin, stderr := startChild(t, "-join", n1.line.Gossip)
	c := dialRedis(t, n2.accepts(t).line.Redis)
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGHUP, syscall.SIGINT} {
		n2.signal(t, s)
		c.setKeys()
	}
	for _, pipe := range []io.Closer{n2.stdout, stderr, stdin} {
		_ = pipe.Close()
	}
	n2.endsWith(t, exitOK)
	dialRedis(t, n1.line.Redis).wantKeys()
}

// A parent may close the input and also send SIGTERM. That is not the second signal.
func TestProcessStdinIsNoSignal(t *testing.T) {
	slow.Programs(t)
	n1 := startSidecar(t).accepts(t)
	n2, stdin, _ := startChild(t, "-join", n1.line.Gossip)
	dialRedis(t, n2.accepts(t).line.Redis).setKeys()
	_ = stdin.Close()
	n2.signal(t, syscall.SIGTERM)
	n2.endsWith(t, exitOK)
	dialRedis(t, n1.line.Redis).wantKeys()
}

// A node whose parent is killed at once still gives back what it takes over in its start.
func TestProcessParentDiesDuringStart(t *testing.T) {
	slow.Programs(t)
	n1 := startSidecar(t).accepts(t)
	c := dialRedis(t, n1.line.Redis)
	c.setKeys()
	n2, stdin, stderr := startChild(t, "-join", n1.line.Gossip)
	for _, pipe := range []io.Closer{n2.stdout, stderr, stdin} {
		_ = pipe.Close()
	}
	if n2.ends(t); !n2.cmd.ProcessState.Exited() {
		t.Fatal(n2.cmd.ProcessState)
	}
	c.wantKeys()
	n3, stdin, _ := startChild(t, "-join", n1.line.Gossip)
	_ = stdin.Close()
	n3.accepts(t).endsWith(t, exitOK) // the start was not cancelled
	c.wantKeys()
}

// A start that hangs does not keep an orphan alive.
func TestProcessStdinEndsAHangingStart(t *testing.T) {
	slow.Programs(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	socket := socketPath(t)
	p, stdin, stderr := startChild(t, "-join", silent.Addr().String(), "-leave-timeout", "50ms", "-redis", socket)
	_ = stdin.Close()
	if log, _ := io.ReadAll(stderr); !strings.Contains(string(log), "standard input ended while the node was starting") {
		t.Errorf("log: %s", log)
	}
	p.endsWith(t, exitFailed)
	if _, err := os.Stat(filepath.Dir(socket)); !os.IsNotExist(err) {
		t.Errorf("the socket's directory is left: %v", err)
	}
}

// A client that connects while the node joins gets its answer afterwards, from the whole cluster.
func TestProcessClientWaitsForTheJoin(t *testing.T) {
	slow.Programs(t)
	socket := socketPath(t)
	n1 := startSidecar(t).accepts(t)
	dialRedis(t, n1.line.Redis).setKeys()
	n1.signal(t, syscall.SIGSTOP) // so the join cannot end
	n2 := startSidecar(t, "-join", n1.line.Gossip, "-redis", socket)
	var conn net.Conn
	until(t, "listening", func() bool {
		conn, _ = net.Dial("unix", socket)
		return conn != nil
	})
	c := newRedisClient(t, conn)
	c.send("GET k1")
	n1.signal(t, syscall.SIGCONT)
	if got := c.reply(); got != "v1." {
		t.Fatalf("%q\n%s", got, n2.stderr.String())
	}
	c.wantKeys()
}

// writeCertificate writes a new key pair for 127.0.0.1 into one file, and returns what a client needs to trust it.
func writeCertificate(t *testing.T, file string) *tls.Config {
	t.Helper()
	must := func(b []byte, err error) []byte {
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	public, private, _ := ed25519.GenerateKey(nil) // crypto/rand does not fail
	template := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(time.Hour)}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: must(x509.CreateCertificate(rand.Reader, template, template, public, private))})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(private))})...)
	must(nil, os.WriteFile(file, text, 0o600))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	return &tls.Config{RootCAs: roots}
}

func TestProcessTLSAndPassword(t *testing.T) {
	slow.Programs(t)
	const password = "Xq7#hunter2"
	file := filepath.Join(t.TempDir(), "pair.pem")
	trust := writeCertificate(t, file)
	n1 := startAs(t, Peercache, func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, passwordVariable+"="+password) }, sidecarArgs()...).accepts(t)
	n2 := startSidecar(t, "-join", n1.line.Gossip, "-http", "127.0.0.1:0", "-log-level", "debug",
		"-redis-tls-cert", file, "-redis-tls-key", file, "-redis-password-file", writeFile(t, "\uFEFF"+password+"\r\n")).accepts(t)
	dial := func() (c *redisClient) {
		until(t, "trusted", func() bool {
			conn, err := tls.Dial("tcp", n2.line.Redis, trust)
			if err == nil {
				c = newRedisClient(t, conn)
			}
			return err == nil
		})
		return c
	}
	secure, plain := dial(), dialRedis(t, n1.line.Redis)
	for _, c := range []*redisClient{secure, plain} {
		c.want("GET k1", "-NOAUTH")
		c.want("AUTH "+password+"x", "-WRONGPASS")
		c.want("AUTH "+password, "+OK")
	}
	secure.setKeys()
	plain.wantKeys()

	if err := os.WriteFile(file, []byte("half a file"), 0o600); err != nil {
		t.Fatal(err)
	}
	until(t, "noticed", func() bool { return strings.Contains(n2.stderr.String(), "keeping the old one") })
	dial()
	trust = writeCertificate(t, file)
	dial().want("AUTH "+password, "+OK")
	secure.wantKeys()

	shown := n1.stderr.String() + n2.stderr.String()
	for _, path := range []string{"/", "/status", "/v1/stats", "/metrics"} {
		shown += httpGet(t, n2, path)
	}
	if strings.Contains(shown, password) || !strings.Contains(shown, "\npeercache_redis_auths_refused_total 1\n") || strings.Contains(shown, "variable="+passwordVariable) {
		t.Errorf("the logs and pages:\n%s", shown)
	}
}

// A pattern makes a client's key the session that the HTTP interface has, as Go would.
func TestProcessPattern(t *testing.T) {
	slow.Programs(t)
	flags := []string{"-http", "127.0.0.1:0", "-redis-cache", "a:*=pages", "-redis-cache", "s:*=vendure-session-cache,keep-deleted=1m"}
	n1 := startSidecar(t, flags...).accepts(t)
	n2 := startSidecar(t, append(flags, "-join", n1.line.Gossip)...).accepts(t)
	c := dialRedis(t, n2.line.Redis)
	c.want("SET a:home welcome", "+OK")
	c.want(`SET s:t1 {"token":"t1","id":7}`, "+OK")
	for path, want := range map[string]string{"/v1/caches/pages/home": "welcome", "/v1/sessions/t1": `"id":7`} {
		if got := httpGet(t, n1, path); !strings.Contains(got, want) {
			t.Errorf("%s: %s", path, got)
		}
	}
}

func httpGet(t *testing.T, p *program, path string) string {
	t.Helper()
	client := &http.Client{Timeout: time.Minute}
	defer client.CloseIdleConnections()
	_, body := (&inProcess{http: "http://" + p.line.HTTP, client: client}).get(path)
	return body
}

// With -client the program serves HTTP and Redis clients from the members' memory.
func TestProcessAsClient(t *testing.T) {
	slow.Programs(t)
	member := startSidecar(t, "-http", "127.0.0.1:0").accepts(t)
	client := startSidecar(t, "-http", "127.0.0.1:0", "-client", "-join", member.line.Gossip).accepts(t)
	dialRedis(t, client.line.Redis).setKeys()
	if stats := httpGet(t, member, "/v1/stats"); !strings.Contains(stats, `"clients":1`) || !strings.Contains(stats, `"members":1`) {
		t.Errorf("the member's stats: %s", stats)
	}
	c := dialRedis(t, client.line.Redis)
	c.wantKeys()
	dialRedis(t, member.line.Redis).wantKeys()
	if page := httpGet(t, client, "/status"); !strings.Contains(page, member.line.Name) {
		t.Errorf("the client's status: %s", page)
	}
	c.want("FLUSHALL", "+OK")
	dialRedis(t, member.line.Redis).want("DBSIZE", ":0")
	client.signal(t, syscall.SIGTERM)
	client.endsWith(t, exitOK)
}
