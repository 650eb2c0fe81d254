//go:build long

package restart

import (
	"bytes"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/metrics"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

func (m *machine) edit(name string, change func([]byte) []byte) {
	path := filepath.Join(m.dir, name)
	b, err := os.ReadFile(path)
	m.site.must(err)
	m.site.must(os.WriteFile(path, change(b), 0o600))
}

// afterStop returns a fault that happens while the node is down.
func afterStop(f func(*machine)) func(*site, *machine) {
	return func(s *site, m *machine) {
		s.stop(m)
		f(m)
	}
}

func edited(name string, change func([]byte) []byte) func(*site, *machine) {
	return afterStop(func(m *machine) { m.edit(name, change) })
}

func startedWith(change func(*cluster.Config)) func(*site, *machine) {
	return afterStop(func(m *machine) { m.change = change })
}

func flipLate(b []byte) []byte {
	b[len(b)-30] ^= 1
	return b
}

// full returns a disk on which the steps fail that begin with a prefix.
func full(prefix string) func(string) error {
	return func(step string) error {
		if strings.HasPrefix(step, prefix) {
			return errDiskFull()
		}
		return nil
	}
}

func errDiskFull() error {
	if runtime.GOOS == "windows" {
		return syscall.Errno(112)
	}
	return syscall.ENOSPC
}

func scrape(m *machine) string {
	registry, answer := prometheus.NewRegistry(), httptest.NewRecorder()
	registry.MustRegister(metrics.NewCollector(m.node()))
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/", nil))
	return answer.Body.String()
}

func TestSimFaultsOfTheFile(t *testing.T) {
	for name, c := range map[string]struct {
		fault      func(*site, *machine)
		cause, why string
	}{
		"cut short":       {edited("entries", func(b []byte) []byte { return b[:len(b)-20] }), "damaged", "is cut short"},
		"damaged":         {edited("entries", flipLate), "damaged", "is damaged"},
		"a damaged note":  {edited("note", flipLate), "damaged", "is damaged"},
		"a newer format":  {edited("entries", func(b []byte) []byte { b[11] = 5; return b }), "newer", "has format 5"},
		"another cluster": {startedWith(func(c *cluster.Config) { c.Cluster = "other" }), "foreign", "another name"},
		"another secret":  {startedWith(harness.WithSecret(testsecret.New())), "foreign", "a secret that this node has"},
		"no secret":       {startedWith(harness.WithSecret("")), "foreign", "a secret that this node has"},
		"a day old":       {afterStop(func(*machine) { time.Sleep(25 * time.Hour) }), "expired", "the limit is 24h"},
		"from the future": {startedWith(func(c *cluster.Config) {
			harness.Env(c).Wall = func() time.Time { return time.Now().Add(-time.Hour) }
		}), "expired", "the clock has gone back"},
		"a full disk": {func(s *site, m *machine) {
			s.stop(m)
			m.disk = full("write entries")
			s.start(m)
			if err := m.leave(); !errors.Is(err, errDiskFull()) {
				s.T.Errorf("Leave returns %v", err)
			}
			s.logged(m, "not handed over", "entries=200")
			m.disk = full("write") // it is still full
		}, "unsaved", errDiskFull().Error()},
		"killed while writing": {func(s *site, m *machine) {
			s.stop(m)
			m.dieAt("write entries", 2)
			s.start(m)
			if m.leave() == nil {
				s.T.Error("Leave returns nil")
			}
		}, "unsaved", "ended while it wrote"},
		"killed while reading": {afterStop(func(m *machine) {
			m.dieAt("read entries", 4)
			<-m.begin().started
			kill(m)
		}), "interrupted", "ended while it read"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(s *site, all ...*machine) {
				m := all[0]
				s.Secret = harness.TestSecret
				s.filled(m)
				c.fault(s, m)
				s.start(m)
				s.without(m, c.cause, c.why)
				s.has(0, m)
				s.fill(m)
				if want := `peercache_not_restored{cause="` + c.cause + `"} 1`; !strings.Contains(scrape(m), want) {
					s.T.Errorf("the metrics lack %s", want)
				}
				if _, err := os.Stat(filepath.Join(m.dir, "entries")); !errors.Is(err, fs.ErrNotExist) {
					s.T.Errorf("the file is still there: %v", err)
				}
			})
		})
	}
}

func TestSimBackupCoversADamagedFile(t *testing.T) {
	pair(t, func(s *site, a, b *machine) {
		s.stop(a, b)
		a.edit("entries", flipLate)
		s.start(a, b)
		s.without(a, "damaged", "is damaged")
		s.has(keys, a, b)
	})
}

// A node that cannot note its run must not vouch for the last one either.
func TestSimNodeWithAFullDiskRevivesNothing(t *testing.T) {
	pair(t, func(s *site, a, b *machine) {
		s.stop(a, b)
		a.disk = full("write")
		s.start(a)
		s.must(a.cache().Delete(ctx, key(0)))
		kill(a)
		s.start(a, b)
		s.without(b, "incomplete", "a has come without the note")
		s.has(0, a, b)
	})
}

func TestSimFileIsSecret(t *testing.T) {
	simulate(t, 1, func(s *site, all ...*machine) {
		m, first, second, third := all[0], testsecret.New(), testsecret.New(), testsecret.New()
		m.change = harness.WithSecret(first)
		s.filled(m)
		s.must(m.node().SetSecrets(second))
		s.stop(m)
		files, err := os.ReadDir(m.dir)
		s.must(err)
		for _, f := range files {
			info, err := f.Info()
			s.must(err)
			b, err := os.ReadFile(filepath.Join(m.dir, f.Name()))
			s.must(err)
			if runtime.GOOS != "windows" && info.Mode() != 0o600 || bytes.Contains(b, []byte(key(100))) {
				t.Errorf("%s has the mode %v, or shows a key", f.Name(), info.Mode())
			}
		}
		for _, secrets := range [][]string{{third, second}, {second}} { // a rotation during the stop, and back
			m.change = harness.WithSecret(secrets[0], secrets[1:]...)
			s.start(m)
			s.has(keys, m)
			s.stop(m)
		}
	})
}

func TestSimStartRefusesAFolder(t *testing.T) {
	simulate(t, 2, func(s *site, all ...*machine) {
		a, b := all[0], all[1]
		s.start(a)
		for _, c := range []struct {
			change func(*cluster.Config)
			want   string
		}{
			{func(c *cluster.Config) { c.DataDir = a.dir }, "another node uses this directory"},
			{func(c *cluster.Config) { c.DataDir = filepath.Join(a.dir, "note", "below") }, "cluster: DataDir "},
			{func(c *cluster.Config) { harness.Env(c).Disk = func(string) error { return fs.ErrPermission } }, "permission denied"},
			{func(c *cluster.Config) { c.DataOverride = "yes" }, "16 hex digits"},
			{func(c *cluster.Config) { c.DataWait = -1 }, "DataWait is -1ns"},
		} {
			b.change = c.change
			r := b.begin()
			if <-r.started; r.err == nil || !strings.Contains(r.err.Error(), c.want) {
				t.Errorf("Start returns %v, want %q", r.err, c.want)
			}
			kill(b)
		}
		b.change = func(c *cluster.Config) { c.Client, c.DataDir = true, a.dir }
		s.start(b)
	})
}
