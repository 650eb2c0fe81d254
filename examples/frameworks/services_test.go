//go:build unix

package frameworks

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

type replica struct {
	cmd       *exec.Cmd
	input     io.Closer
	addresses map[string]string
	requests  sync.WaitGroup
}

// site is a load balancer in front of the replicas.
type site struct {
	t      *testing.T
	client *http.Client
	gate   *httptest.Server
	atGate sync.Map // from a user to the func() that runs while that user's slow request waits

	mu      sync.Mutex // guards the fields below
	serving []*replica
	turn    int
}

func (s *site) start(program, join string) *replica {
	r := &replica{cmd: exec.Command(program)}
	r.cmd.Env = append(os.Environ(), joinVariable+"="+join, gateVariable+"="+s.gate.URL, "GORACE=halt_on_error=1 atexit_sleep_ms=0")
	r.cmd.Stderr = os.Stderr
	output, err := r.cmd.StdoutPipe()
	must(s.t, err)
	r.input, err = r.cmd.StdinPipe()
	must(s.t, err)
	must(s.t, r.cmd.Start())
	s.t.Cleanup(func() {
		_ = r.cmd.Process.Kill()
		_ = r.cmd.Wait()
	})
	must(s.t, json.NewDecoder(output).Decode(&r.addresses))
	s.add(r)
	return r
}

func (s *site) add(r *replica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serving = append(s.serving, r)
}

// drain takes a replica out, and waits for its requests.
func (s *site) drain(r *replica) {
	s.mu.Lock()
	s.serving = slices.DeleteFunc(s.serving, func(other *replica) bool { return other == r })
	s.mu.Unlock()
	r.requests.Wait()
}

// pick returns the replica for one call.
func (s *site) pick(except *replica) *replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		s.turn++
		if r := s.serving[s.turn%len(s.serving)]; r != except {
			r.requests.Add(1)
			return r
		}
	}
}

// settle waits until these replicas are the members, and all entries have their backup.
func (s *site) settle(replicas ...*replica) {
	harness.Eventually(s.t, "the cluster has settled", func() bool {
		var stats cluster.Stats
		backedUp := 0
		for _, r := range replicas {
			res, err := s.client.Get(r.addresses["status"])
			must(s.t, err)
			must(s.t, json.NewDecoder(res.Body).Decode(&stats))
			must(s.t, res.Body.Close())
			if stats.Members != len(replicas) {
				return false
			}
			backedUp += stats.SlotsBackedUp
		}
		return backedUp == stats.Slots
	})
}

// browser keeps the cookie of its login, also after the logout.
type browser struct {
	*site
	service, user string
	cookie        string
}

func (b *browser) call(at *replica, method, path string, status int) string {
	defer at.requests.Done()
	r, _ := http.NewRequest(method, at.addresses[b.service]+path, strings.NewReader("user="+b.user))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Cookie", b.cookie)
	res, err := b.client.Do(r)
	if err != nil {
		b.t.Error(err)
		return ""
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != status {
		b.t.Errorf("%s %s: status %d, want %d: %s, error %v", b.service, path, res.StatusCode, status, body, err)
	}
	if path == "/login" || path == "/password" {
		b.cookie, _, _ = strings.Cut(res.Header.Get("Set-Cookie"), ";")
	}
	return string(body)
}

func (s *site) logIn(service, user string) *browser {
	b := &browser{site: s, service: service, user: user}
	b.call(s.pick(nil), "POST", "/login", http.StatusOK)
	return b
}

func (b *browser) view() string {
	profile := b.call(b.pick(nil), "GET", "/profiles/"+b.user, http.StatusOK)
	if !strings.HasPrefix(profile, b.user+" ") {
		b.t.Errorf("%s: %s gets the profile %q", b.service, b.user, profile)
	}
	return profile
}

func (b *browser) change() {
	b.atGate.Store(b.user, func() {})
	b.call(b.pick(nil), "POST", "/slow", http.StatusOK)
}

// logOut logs out while a slow request on another replica holds the session.
func (b *browser) logOut(path string) {
	slow := b.pick(nil)
	b.atGate.Store(b.user, func() { b.call(b.pick(slow), "POST", path, http.StatusOK) })
	b.call(slow, "POST", "/slow", http.StatusOK)
	b.wantLoggedOut()
}

func (b *browser) wantLoggedOut() {
	b.call(b.pick(nil), "GET", "/profiles/"+b.user, http.StatusUnauthorized)
}

// visitors use one service, and one way to log out.
type visitors struct {
	service, logout string
	rounds          atomic.Int64
	refreshed       atomic.Bool
}

// visit keeps some users logged in, while others log in and out.
func (v *visitors) visit(ctx context.Context, s *site, group int) {
	var staying, gone []*browser
	var first []string
	for i := range 4 {
		staying = append(staying, s.logIn(v.service, fmt.Sprintf("stays-%d-%d", group, i)))
		first = append(first, staying[i].view())
	}
	for ctx.Err() == nil && !s.t.Failed() {
		b := s.logIn(v.service, fmt.Sprintf("goes-%d-%d", group, len(gone)))
		for i, other := range staying {
			if other.view() != first[i] {
				v.refreshed.Store(true)
			}
		}
		b.logOut(v.logout)
		gone = append(gone, b)
		v.rounds.Add(1)
		time.Sleep(20 * time.Millisecond) // replicas that are starved would rightly return errors
	}
	for _, b := range gone {
		b.wantLoggedOut()
	}
	for _, b := range staying { // sessions from before the deploy can still be changed and ended
		b.change()
		b.view()
		b.logOut(v.logout)
	}
	s.t.Logf("%s %s: %d logouts", v.service, v.logout, len(gone))
}

func TestServicesThroughDeployAndHang(t *testing.T) { testDeployAndHang(t, os.Args[0]) }

// The users who stay have logged in on the last release, so its sessions must remain valid, also after a rollback.
func TestServicesThroughUpgradeAndHang(t *testing.T) {
	last := buildLastRelease(t)
	testDeployAndHang(t, last, os.Args[0], last)
}

// buildLastRelease returns this test program as it was released. It has the same build flags, and so shares
// the compiled frameworks.
func buildLastRelease(t *testing.T) string {
	makefile, err := os.ReadFile("../../Makefile")
	must(t, err)
	commit := string(regexp.MustCompile(`(?m)^RELEASED \?=.* (\w+)$`).FindSubmatch(makefile)[1])
	if exec.Command("git", "cat-file", "-e", commit).Run() != nil {
		t.Skip("this clone lacks the commit " + commit)
	}
	dir := t.TempDir()
	program, archive := filepath.Join(dir, "replica"), filepath.Join(dir, "tar")
	build := []string{"go", "-C", filepath.Join(dir, "examples/frameworks"), "test", "-c", "-vet=off", "-ldflags=-w", "-o", program}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "-race" || setting.Key == "-tags" {
				build = append(build, setting.Key+"="+setting.Value)
			}
		}
	}
	for _, args := range [][]string{{"git", "-C", "../..", "archive", "-o", archive, commit}, {"tar", "-C", dir, "-xf", archive}, build} {
		if output, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, output)
		}
	}
	return program
}

// testDeployAndHang replaces the replicas of a program with each of the later ones, and finally with this one. It then
// pauses a replica. No request fails, no answer is another user's, nobody is logged out, and no logout is undone.
func testDeployAndHang(t *testing.T, program string, later ...string) {
	s := &site{t: t, client: &http.Client{Timeout: harness.Slowest, Transport: &http.Transport{MaxIdleConnsPerHost: 8}}}
	defer s.client.CloseIdleConnections()
	s.gate = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if meanwhile, ok := s.atGate.Load(r.URL.Path[1:]); ok {
			meanwhile.(func())()
		} else {
			t.Errorf("a slow request has found the user %s", r.URL.Path[1:])
		}
	}))
	defer s.gate.Close()
	replicas := []*replica{s.start(program, "")}
	for range 2 {
		replicas = append(replicas, s.start(program, replicas[0].addresses["node"]))
	}

	groups := []*visitors{
		{service: "gin", logout: "/logout"},
		{service: "gin", logout: "/forget"},
		{service: "echo", logout: "/logout"},
		{service: "fiber", logout: "/logout"},
		{service: "fiber", logout: "/forget"},
		{service: "fiber2", logout: "/logout"},
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for i, v := range groups {
		running.Go(func() { v.visit(ctx, s, i) })
	}
	goOn := func(members ...*replica) {
		s.settle(members...)
		for _, v := range groups {
			before := v.rounds.Load()
			harness.Eventually(t, "the visitors go on", func() bool { return t.Failed() || v.rounds.Load() > before })
		}
	}
	goOn(replicas...)

	for _, next := range append(later, os.Args[0]) {
		t.Log("a deploy begins")
		for i, old := range replicas {
			replicas[i] = s.start(next, old.addresses["node"])
			s.drain(old)
			must(t, old.input.Close())
			must(t, old.cmd.Wait())
		}
		goOn(replicas...)
	}

	t.Log("a replica hangs")
	s.drain(replicas[2])
	must(t, replicas[2].cmd.Process.Signal(syscall.SIGSTOP))
	goOn(replicas[:2]...)
	must(t, replicas[2].cmd.Process.Signal(syscall.SIGCONT))
	s.settle(replicas...)
	s.add(replicas[2])
	goOn(replicas...)
	for _, v := range groups {
		harness.Eventually(t, "a profile is refreshed", func() bool { return t.Failed() || v.refreshed.Load() })
	}
}

func TestMissingProfileIsNotFound(t *testing.T) {
	for _, name := range []string{"gin", "echo", "fiber"} {
		t.Run(name, func(t *testing.T) {
			node := clustertest.Start(t, 1)[0]
			profiles, err := openProfiles(node, func(context.Context, string) (string, error) { return "", sql.ErrNoRows })
			must(t, err)
			service, err := services[name](node, profiles)
			must(t, err)
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			defer ln.Close()
			go service.Serve(ln) // ends with the listener
			s := &site{t: t, client: &http.Client{Timeout: harness.Slowest}}
			defer s.client.CloseIdleConnections()
			s.add(&replica{addresses: map[string]string{name: "http://" + ln.Addr().String()}})
			b := &browser{site: s, service: name, user: "bob"}
			b.call(b.pick(nil), "POST", "/login", http.StatusOK)
			b.call(b.pick(nil), "GET", "/profiles/bob", http.StatusNotFound)
		})
	}
}
