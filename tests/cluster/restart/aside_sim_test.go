//go:build long

package restart

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

func TestSimGoodFileIsKept(t *testing.T) { tellAll(t, fileStories) }

func overriding(file string) func(*cluster.Config) {
	return func(c *cluster.Config) { c.DataOverride = file }
}

// aside returns the name of the file that a node has set aside, and checks that its log says how to bring that back.
func (s *site) aside(m *machine) string {
	s.T.Helper()
	file := m.node().Stats().FileAside
	s.logged(m, "level=WARN", "set aside", "-data-override", "may undo deletions", "file="+file+" ")
	return file
}

func (s *site) filesAside(m *machine) []string {
	list, err := filepath.Glob(filepath.Join(m.dir, "unused-*"))
	s.must(err)
	return list
}

// copyFolder makes a machine from the image of another.
func (s *site) copyFolder(to, from *machine) {
	s.must(os.RemoveAll(to.dir))
	s.must(os.CopyFS(to.dir, os.DirFS(from.dir)))
}

// refusesStart checks that a start fails, and says why.
func (s *site) refusesStart(m *machine, why string) {
	s.T.Helper()
	r := m.begin()
	if <-r.started; r.err == nil || !strings.Contains(r.err.Error(), why) {
		s.Errorf("Start returns %v, want %q", r.err, why)
	}
	kill(m)
}

// withOtherSecret plays a start with a secret that cannot read the file, and the way back.
func withOtherSecret(first, wrong, last string) story {
	return story{1, nil, func(s *site, all ...*machine) {
		m := all[0]
		m.change = harness.WithSecret(first)
		s.start(m)
		s.must(m.cache().Clear(ctx)) // the runs without the file do not know that
		time.Sleep(10 * time.Second)
		s.fill(m)
		s.stop(m)
		m.change = harness.WithSecret(wrong)
		s.start(m)
		file := s.aside(m)
		s.must(m.cache().Set(ctx, "meanwhile", "x"))
		s.stop(m)
		m.change = harness.WithSecret(last)
		s.start(m) // the file of that short run must not replace the good one
		s.must(m.cache().Set(ctx, key(0), "newer"))
		s.stop(m)

		m.change = both(harness.WithSecret(last), overriding(file))
		s.start(m)
		s.has(keys-1, m)
		s.noTrouble(m)
		if got := s.get(m, key(0)); got != "newer" {
			s.Errorf("a value that was stored since is %q", got)
		}
		s.must(m.cache().Clear(ctx))
		s.stop(m)
		s.start(m) // it works once
		s.has(0, m)
		s.logged(m, "DataOverride has no effect")
	}}
}

// fromOneImage plays machines whose folders are copies of one in which a node had run.
func fromOneImage(apart time.Duration, change func(*cluster.Config)) story {
	return story{3, nil, func(s *site, m ...*machine) {
		m[0].change = func(c *cluster.Config) { c.Name = "image" }
		s.filled(m[0])
		s.stop(m[0])
		s.copyFolder(m[1], m[0])
		s.copyFolder(m[2], m[0])
		for _, m := range m {
			m.change = change
		}
		s.startApart(apart, m...)
		s.agreed(m...)
		s.has(0, m...)
		s.fill(m[0])
		s.stop(m...)
		s.start(m...)
		s.has(keys, m...)
	}}
}

// lacking plays a file system on which a step is not supported.
func lacking(step string, logs ...string) story {
	return story{2, nil, func(s *site, m ...*machine) {
		var renames atomic.Int32
		for _, m := range m {
			m.disk = func(name string) error {
				if name == "rename" {
					renames.Add(1)
				}
				if name == step {
					return errors.ErrUnsupported
				}
				return nil
			}
		}
		s.filled(m...)
		s.stop(m...)
		s.start(m...)
		s.has(keys, m...)
		s.logged(m[0], logs...)
		if step == "sync" && renames.Load() > 0 {
			s.Errorf("a note was renamed, although the new name may be lost with the power")
		}
		s.stop(m...)
		s.start(m[0])
		kill(m[0])
		s.start(m...)
		s.without(m[1], "outdated", "a has served since")
	}}
}

var oneSecret, otherSecret = testsecret.New(), testsecret.New()

var fileStories = map[string]story{
	"a start with a wrong secret": withOtherSecret(oneSecret, otherSecret, oneSecret),
	"a start without the secret":  withOtherSecret(oneSecret, "", oneSecret),
	"the first secret":            withOtherSecret("", oneSecret, oneSecret),
	"the files of a cluster are brought back": {3, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		s.must(m[0].cache().Set(ctx, "brief", "x", cluster.TTL(5*time.Minute)))
		s.stop(m...)
		s.start(m[:2]...)
		s.has(0, m[0])
		s.must(m[0].cache().Set(ctx, "since", "x"))
		time.Sleep(5 * time.Minute) // the next files still need c
		m[0].change, m[1].change = overriding(s.aside(m[0])), overriding(s.aside(m[1]))
		s.stop(m[:2]...)
		s.start(m[:2]...)
		s.has(keys, m[:2]...)
		if s.get(m[0], "brief") != "" {
			s.Errorf("the time to live has not run while the file was set aside")
		}
		s.stop(m[:2]...)
		s.start(m[:2]...) // c is not needed any more
		if s.has(keys, m[0]); s.get(m[0], "since") == "" {
			s.Errorf("a value that was stored since is lost")
		}
	}},
	"a file is brought back into a running cluster": {2, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[0])
		kill(m[0]) // so that nobody expects the other file
		s.start(m[0])
		s.start(m[1])
		m[1].change = overriding(s.aside(m[1]))
		s.stop(m[1])
		s.start(m[1])
		s.has(keys, m...)
	}},
	"a later file replaces a larger one, but not at once": {2, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		s.start(m[0])
		first := s.aside(m[0])
		s.stop(m[0])
		s.start(m[0])
		if s.aside(m[0]) != first {
			s.Errorf("the file of a short run has replaced the good one")
		}
		s.start(m[1])
		time.Sleep(time.Hour)
		s.stop(m...)
		s.start(m[0])
		if s.aside(m[0]) == first || len(s.filesAside(m[0])) != 1 {
			s.Errorf("the folder has %q", s.filesAside(m[0]))
		}
	}},
	"the clock is ahead at the boot": {1, nil, func(s *site, all ...*machine) {
		m := all[0]
		s.filled(m)
		s.stop(m)
		m.change = func(c *cluster.Config) {
			harness.Env(c).Wall = func() time.Time { return time.Now().Add(48 * time.Hour) }
		}
		s.start(m)
		m.change = overriding(s.aside(m))
		kill(m)
		s.start(m)
		s.has(keys, m)
	}},
	"an override with the wrong secret has no effect": {1, nil, func(s *site, all ...*machine) {
		m := all[0]
		m.change = harness.WithSecret(oneSecret)
		s.filled(m)
		s.stop(m)
		m.change = harness.WithSecret(otherSecret)
		s.start(m)
		file := s.aside(m)
		s.stop(m)
		m.change = both(m.change, overriding(file))
		s.start(m)
		if st := m.node().Stats(); st.NotRestored != "foreign" || st.FileAside != file {
			s.Errorf("it reports %q, and the file %q", st.NotRestored, st.FileAside)
		}
	}},
	"a folder has moved, and the old machine boots": {3, nil, func(s *site, m ...*machine) {
		s.filled(m[:2]...)
		s.stop(m[:2]...)
		s.copyFolder(m[2], m[0])
		s.start(m[1:]...)
		s.start(m[0])
		s.has(keys, m...)
	}},
	"the file is removed when it expires": {1, func(c *cluster.Config) { c.DataMaxAge = time.Hour }, func(s *site, all ...*machine) {
		m := all[0]
		s.filled(m)
		s.stop(m)
		m.change = harness.WithSecret(oneSecret)
		s.start(m)
		time.Sleep(59 * time.Minute)
		kept := len(s.filesAside(m))
		time.Sleep(2 * time.Minute)
		if left := s.filesAside(m); kept != 1 || len(left) > 0 || m.node().Stats().FileAside != "" {
			s.Errorf("the folder had %d files, and has %q", kept, left)
		}
	}},
	"the clock is set after the start": {1, nil, func(s *site, all ...*machine) {
		m := all[0]
		s.filled(m)
		s.must(m.cache().Set(ctx, "brief", "x", cluster.TTL(time.Minute)))
		s.stop(m)
		time.Sleep(2 * time.Minute)
		set := time.Now().Add(3 * time.Second)
		var waits []cluster.DataWaiting
		m.change = func(c *cluster.Config) {
			c.OnDataWait = func(w cluster.DataWaiting) { waits = append(waits, w) }
			harness.Env(c).Wall = func() time.Time {
				if time.Now().Before(set) {
					return time.Unix(0, 0)
				}
				return time.Now()
			}
		}
		if took := s.start(m); took > 4*time.Second || len(waits) != 2 || !waits[0].Clock || waits[1].Clock {
			s.Errorf("the start took %v, and has waited for %+v", took, waits)
		}
		s.has(keys, m)
		if s.get(m, "brief") != "" {
			s.Errorf("the downtime does not count")
		}
	}},
	"machines from one image start at once": fromOneImage(0, nil),
	"machines from one image start in turn": fromOneImage(20*time.Second, nil),
	"a machine from the image of a member joins": {3, nil, func(s *site, m ...*machine) {
		s.filled(m[:2]...)
		s.stop(m[:2]...)
		s.copyFolder(m[2], m[0])
		s.start(m...)
		s.has(keys, m...)
		s.without(m[2], "outdated", "a copy of the same folder")
		s.stop(m...)
		s.start(m...)
		s.has(keys, m...)
	}},
	"the image also has the default name": {2, func(c *cluster.Config) { c.Name = "" }, func(s *site, m ...*machine) {
		s.start(m[0])
		s.stop(m[0])
		s.copyFolder(m[1], m[0])
		s.startApart(10*time.Second, m...)
		s.agreed(m...)
		s.fill(m[0])
		s.stop(m...)
		s.start(m...)
		s.has(keys, m...)
	}},
	"somebody else's files": {1, nil, func(s *site, all ...*machine) {
		m := all[0]
		for _, name := range []string{"entries", "note", "note.new"} {
			path := filepath.Join(m.dir, name)
			s.must(os.WriteFile(path, []byte("my own text"), 0o600))
			s.refusesStart(m, `"`+name+`" was not written by a node`)
			if text, err := os.ReadFile(path); string(text) != "my own text" {
				s.Errorf("%s now has %q: %v", name, text, err)
			}
			s.must(os.Remove(path))
			s.must(os.Mkdir(path, 0o700))
			s.refusesStart(m, "was not written by a node")
			s.must(os.Remove(path))
		}
	}},
	"another user's files": {1, nil, func(s *site, all ...*machine) {
		m := all[0]
		s.filled(m)
		s.stop(m)
		for _, name := range []string{"note", "entries"} {
			m.disk = func(step string) error {
				if step == "open "+name {
					return fs.ErrPermission
				}
				return nil
			}
			s.refusesStart(m, "permission denied: if another user has run the node")
		}
		m.disk = nil
		s.start(m)
		s.has(keys, m)
	}},
	"a file system that cannot sync a folder": lacking("sync"),
	"a file system without locks":             lacking("lock", "level=WARN", "has no locks"),
}
