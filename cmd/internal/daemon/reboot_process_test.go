//go:build long && unix

package daemon

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

// packagedMachine runs a node with the settings of the Debian package. Flags replace only its addresses and its
// folder, and make the memory and the wait small.
type packagedMachine struct {
	name, bind, dataDir string
	join                string
	*program
}

func (m *packagedMachine) boot(t *testing.T) {
	t.Helper()
	text, err := os.ReadFile("../../../deploy/debian/settings")
	if err != nil {
		t.Fatal(err)
	}
	settings := strings.Replace(string(text), "#PEERCACHE_REDIS_CACHE=", "PEERCACHE_REDIS_CACHE=", 1) // as its comment advises
	withSettings := func(cmd *exec.Cmd) {
		for name, value := range assignments(settings) {
			if strings.HasPrefix(name, "PEERCACHE_") {
				cmd.Env = append(cmd.Env, name+"="+value)
			}
		}
	}
	m.program = startAs(t, Peercache, withSettings,
		"-name", m.name, "-bind", m.bind, "-peer", "127.0.0.1:0", "-join", m.join, "-http", "off", "-redis", "127.0.0.1:0",
		"-data-dir", m.dataDir, "-memory", "32MiB", "-data-wait", "2s", "-request-timeout", "30s")
}

// fixedAddress returns a free address whose port is below those that the system hands out, so that it stays free.
func fixedAddress(t *testing.T) string {
	t.Helper()
	for range 20 {
		addr := fmt.Sprint("127.0.0.1:", 20_000+rand.N(10_000))
		if ln, err := net.Listen("tcp", addr); err == nil && ln.Close() == nil {
			return addr
		}
	}
	t.Fatal("there is no free port")
	return ""
}

// visitors log in and out over one connection, and remember what was confirmed.
type visitors struct {
	prefix  string
	next    int
	in, out []string
}

// visit logs a new user in with a session of that size, and every third one out again. It returns false if a command
// was not confirmed. That session may be there or not.
func (v *visitors) visit(c *redisClient, size int) bool {
	v.next++
	key := fmt.Sprint("sess:", v.prefix, v.next)
	c.send(fmt.Sprintf("SET %s %s%s EX 3600", key, key, strings.Repeat(".", size)))
	if c.reply() != "+OK" {
		return false
	}
	if v.next%3 != 0 {
		v.in = append(v.in, key)
		return true
	}
	c.send("DEL " + key)
	if c.reply() != ":1" {
		return false
	}
	v.out = append(v.out, key)
	return true
}

// logOut deletes sessions that the node does not have at present.
func (v *visitors) logOut(c *redisClient, count int) {
	c.t.Helper()
	for _, key := range v.in[:count] {
		c.want("DEL "+key, ":0")
	}
	v.out, v.in = append(v.out, v.in[:count]...), v.in[count:]
}

func (v *visitors) check(c *redisClient) {
	c.t.Helper()
	for _, key := range v.in {
		c.want("GET "+key, key+".")
	}
	for _, key := range v.out {
		c.want("GET "+key, "$-1")
	}
}

func TestProcessesRebootAndOneIsLate(t *testing.T) {
	slow.Programs(t)
	a := &packagedMachine{name: "a", bind: fixedAddress(t), dataDir: t.TempDir()}
	b := &packagedMachine{name: "b", bind: fixedAddress(t), dataDir: t.TempDir()}
	a.join, b.join = a.bind+","+b.bind, a.bind+","+b.bind
	a.boot(t)
	a.accepts(t)
	b.boot(t)
	b.accepts(t)

	// Each node has all sessions, and these take seven eighths of its memory.
	before, c := &visitors{prefix: "before"}, dialRedis(t, a.line.Redis)
	for len(before.in) < 1750 {
		if !before.visit(c, 16<<10) {
			t.Fatalf("a login has failed\n%s", a.stderr.String())
		}
	}
	all := []*visitors{before}
	var writing, begun sync.WaitGroup
	for _, m := range []*packagedMachine{a, b} {
		v, c := &visitors{prefix: m.name}, dialRedis(t, m.line.Redis)
		all = append(all, v)
		begun.Add(1)
		writing.Go(func() {
			goesOn := v.visit(c, 1)
			begun.Done()
			for goesOn {
				goesOn = v.visit(c, 1)
				if goesOn && len(v.in) > 2000 { // a fast machine must not fill the rest
					goesOn = forget(c, v.in[0])
					v.in = v.in[1:]
				}
			}
		})
	}
	begun.Wait()
	a.signal(t, syscall.SIGTERM)
	until(t, "a has its signal", func() bool { return strings.Contains(a.stderr.String(), "cluster: leaving") })
	b.signal(t, syscall.SIGTERM)
	a.endsWith(t, exitOK)
	b.endsWith(t, exitOK)
	writing.Wait()

	a.boot(t)
	a.accepts(t)
	if log := a.stderr.String(); !strings.Contains(log, "waiting for the nodes") || !strings.Contains(log, "without saved entries") {
		t.Fatalf("a has not waited for b, and then begun empty\n%s", log)
	}
	between, c := &visitors{prefix: "between"}, dialRedis(t, a.line.Redis)
	all = append(all, between)
	before.logOut(c, 200)
	for range 300 {
		if !between.visit(c, 1) {
			t.Fatalf("a login has failed\n%s", a.stderr.String())
		}
	}

	b.boot(t)
	b.accepts(t)
	for _, m := range []*packagedMachine{a, b} {
		c := dialRedis(t, m.line.Redis)
		for _, v := range all {
			v.check(c)
		}
	}
	if log := b.stderr.String(); !strings.Contains(log, "entries are restored") || strings.Contains(log, "without saved entries") {
		t.Errorf("b has not used its file\n%s", log)
	}
}

// forget deletes a session that the test does not check afterwards, and reports whether that was confirmed.
func forget(c *redisClient, key string) bool {
	c.send("DEL " + key)
	return c.reply() == ":1"
}
