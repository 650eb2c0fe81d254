//go:build long && unix

package lock

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/tests/tools/slow"
)

// database has a counter that the holders read and write back. It refuses tokens below the highest.
type database struct {
	t  *testing.T
	mu sync.Mutex // guards what follows

	highest          int64
	seen             map[int64]bool
	counter, commits int
	refused          map[string]int    // tokens, by process
	by               map[string]int    // commits, by process
	whole            map[string]int    // the slots that are backed up, by process
	trap             func(name string) // is called once, while that process holds the lock
}

func (d *database) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	name := r.FormValue("name")
	token, _ := strconv.ParseInt(r.FormValue("token"), 10, 64)
	value, _ := strconv.Atoi(r.FormValue("value"))
	switch {
	case r.URL.Path == "/slots":
		d.whole[name] = value
	case r.URL.Path == "/overlap":
		d.t.Errorf("the context of %s has not ended, and another holder has a higher token", name)
	case token < d.highest:
		d.refused[name]++
		fmt.Fprint(w, -1)
	case r.URL.Path == "/read":
		if d.seen[token] {
			d.t.Errorf("two holders have the token %d", token)
		}
		d.highest, d.seen[token] = token, true
		if d.trap != nil {
			d.trap(name)
			d.trap = nil
		}
		fmt.Fprint(w, d.counter)
	default:
		d.counter = value
		d.commits++
		d.by[name]++
	}
}

// do runs f under the lock.
func (d *database) do(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

// await waits until f, which runs under the lock, returns true.
func (d *database) await(what string, f func() bool) {
	d.t.Helper()
	for ok, end := false, time.Now().Add(2*time.Minute); !ok; time.Sleep(10 * time.Millisecond) {
		if d.do(func() { ok = f() }); !ok && time.Now().After(end) {
			d.t.Fatalf("%s: not within 2 minutes", what)
		}
	}
}

// contenders is a process of contend.
type contenders struct {
	*exec.Cmd
	addr string
}

func startContenders(t *testing.T, name, url string, others map[string]*contenders) *contenders {
	t.Helper()
	args := []string{"contend", name, url}
	for _, o := range others {
		args = append(args, o.addr)
	}
	p := &contenders{Cmd: exec.Command(os.Args[0], args...)}
	p.Stderr = t.Output()
	out, err := p.StdoutPipe()
	if err == nil {
		_, err = p.StdinPipe()
	}
	if err == nil {
		err = p.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("%s has not started: %v", name, err)
	}
	p.addr = strings.TrimSpace(line)
	return p
}

func (p *contenders) kill() {
	_ = p.Process.Kill() // it may have ended
	_ = p.Wait()
}

// Thirty contenders on three processes raise a counter. In each round the holder's process is paused until
// the others go on. Then a process is killed and started again, in every other round the holder's.
func TestProcesses(t *testing.T) {
	slow.Programs(t)
	d := &database{t: t, seen: make(map[int64]bool), refused: make(map[string]int), by: make(map[string]int), whole: make(map[string]int)}
	server := httptest.NewServer(d)
	t.Cleanup(server.Close)
	all, names := make(map[string]*contenders), []string{"a", "b", "c"}
	for _, name := range names {
		all[name] = startContenders(t, name, server.URL, all)
	}
	settle := func() {
		d.do(func() { clear(d.by); clear(d.whole) })
		d.await("all processes get the lock, and all slots have their backups", func() bool {
			return len(d.by) == 3 && d.whole["a"]+d.whole["b"]+d.whole["c"] == cache.Slots
		})
	}
	stopHolder := func() (holder string) {
		d.do(func() {
			d.trap = func(name string) {
				holder = name
				if err := pause(all[name].Process); err != nil {
					t.Errorf("%s cannot be paused: %v", name, err)
				}
				clear(d.by)
			}
		})
		d.await("a holder is paused", func() bool { return d.trap == nil })
		return holder
	}
	rounds := 1
	if slow.IsLong() {
		rounds = 4
	}
	for round := range rounds {
		settle()
		holder, refused := stopHolder(), 0
		d.await("both others get the lock", func() bool { refused = d.refused[holder]; delete(d.by, holder); return len(d.by) == 2 })
		if err := all[holder].Process.Signal(syscall.SIGCONT); err != nil {
			t.Fatal(err)
		}
		d.await("the paused holder is refused", func() bool { return d.refused[holder] > refused })
		settle()
		victim := names[rand.IntN(3)]
		if round%2 == 0 {
			victim = stopHolder()
		}
		all[victim].kill()
		delete(all, victim)
		all[victim] = startContenders(t, victim, server.URL, all)
	}
	settle()
	d.do(func() {
		if d.counter != d.commits {
			t.Errorf("the counter is %d after %d writes", d.counter, d.commits)
		}
		t.Logf("%d holders, %d writes, refused tokens: %v", len(d.seen), d.commits, d.refused)
	})
}

// pause returns when all threads of a process have stopped. On a busy machine, some run on for a while after the signal.
func pause(p *os.Process) error {
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	for {
		var status syscall.WaitStatus
		if _, err := syscall.Wait4(p.Pid, &status, syscall.WUNTRACED, nil); err != syscall.EINTR {
			return err
		}
	}
}
