//go:build long

package datadir

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/ends"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

var writeSample = flag.Bool("write-sample", false, "write the sample of the present format, if there is none")

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newMemory(t testing.TB, budget int64) *Memory {
	clock := hlc.New(hlc.Host{}, 1)
	store, err := cache.New(cache.Config{Budget: budget, Clock: clock.Uptime})
	must(t, err)
	t.Cleanup(store.Close)
	caches := registry.New(1, clock, store)
	return &Memory{Store: store, Caches: caches, Clock: clock, Ends: ends.NewTable(clock, store, caches.Name), Slots: slots.New(slots.Config{
		Protocol: &protocol.Shared{Self: 1, Memory: store, Generations: caches, Clock: clock},
		Now:      clock.Uptime, Act: func(*slots.Outcome) {}, WakeBy: func(time.Duration) {},
	})}
}

// hold gives the node a copy of every slot.
func (m *Memory) hold() *Memory {
	for num := range cache.Slots {
		m.Slots.Look(num, func(s *protocol.Slot) {
			s.Restore(protocol.Saved{Term: protocol.Term{Count: 3, Raiser: 9}, Known: 4, Origin: protocol.Origin{Since: 5, Lost: num == 7}})
		})
	}
	return m
}

// descend gives the copy of slot 1 two ancestors. They are in testdata, so they never change.
func (m *Memory) descend() *Memory {
	m.Slots.Look(1, func(s *protocol.Slot) {
		saved := s.Save()
		saved.Ancestors = []protocol.Ancestor{{Term: protocol.Term{Count: 2, Raiser: 23}, Holder: 1 << 63}, {Term: protocol.Term{Count: 1, Raiser: 24}}}
		s.Restore(saved)
	})
	return m
}

func config(path string) Config {
	return Config{
		Path: path, Keys: Keys{"shop", [][]byte{bytes.Repeat([]byte{1}, keyBytes)}}, MaxAge: time.Hour,
		Wall: func() time.Time { return stop },
	}
}

func open(t testing.TB, cfg Config) *Dir {
	t.Helper()
	f, err := Open(cfg)
	must(t, err)
	t.Cleanup(f.Close)
	return f
}

var sampleNeeds = []Need{need("b", 2, Stopped), need("c", 1, Died).ago(time.Minute), need("d", 1, MayServe)}

// sampleHistory has one of everything. It is in testdata, so it never changes.
func sampleHistory() History {
	h := History{
		From: 1, Lineage: 13, Era: 14, crashed: true, lostAt: time.UnixMicro(stop.UnixMicro() - 1), Clock: 2, Table: Table{ID: 3, Members: 5, Fence: 4, Spare: 1},
		Expected: []Absentee{{Name: "b", DirID: 6, Run: 7, absence: Late, For: time.Hour}},
		trusted:  []Absentee{{Name: "c", DirID: 8, Run: 9, version: 10, era: 13, For: time.Minute}},
	}
	h.Listed.add(Listing{Cache: "sessions", Tag: 11, OrNone: true, Found: []uint64{12}}, 14)
	return h
}

// markUsed begins the next run of the node a, which sets an unused file aside.
func markUsed(f *Dir) error {
	last, unused := f.Found()
	last.Name = "a"
	return f.MarkUsed(&last, unused)
}

// run is the life of a node that saves m.
func run(cfg Config, m *Memory) error {
	f, err := Open(cfg)
	if err != nil {
		return err
	}
	defer f.Close()
	if err = markUsed(f); err == nil {
		_, err = f.Leave(sampleNeeds, sampleHistory(), m)
	}
	return err
}

// sample returns a memory with one of everything that a file can have. It is in testdata, so it never changes.
func sample(t testing.TB) *Memory {
	m := newMemory(t, 0).hold()
	_, err := m.Caches.Add([]byte("empty"))
	must(t, err)
	ns, err := m.Caches.Add([]byte("sessions"))
	must(t, err)
	version := hlc.At(stop)
	m.Caches.Merge(protocol.Scope{Cache: ns.Number}, protocol.Generation{Count: 11, Raiser: 12})
	m.Caches.MergeTags([]cache.CacheTag{
		{Cache: ns.Number, Tag: cache.Tag{Hash: ns.Tag("gone"), Version: version - 1}},
		{Cache: ns.Number, Tag: cache.Tag{Hash: cache.AllTags, Version: 13}},
	})
	m.Store.RaiseFloors(1, cache.Floors{Rest: 14})
	m.Store.RaiseWatermarks(2, []cache.Watermark{{Cache: ns.Number, Version: 16}, {Cache: cache.AnyCache, Version: 15}})
	ends := m.Clock.Uptime() + 2*time.Hour
	for key, e := range map[string]cache.Entry{
		"plain":    {Value: []byte("value")},
		"ends":     {Value: []byte("soon"), Expires: ends, RaisesFloor: true},
		"tagged":   {Value: []byte("x"), Tags: []uint64{ns.Tag("a"), ns.Tag("b")}},
		"pinned":   {Value: []byte("x"), Pinned: true, AfterDelete: true},
		"deleted":  {Tombstone: true, RaisesFloor: true, Expires: ends},
		"negative": {Tombstone: true, Negative: true, Expires: ends},
		"copied":   {Value: bytes.Repeat([]byte("c"), 4000)},
		"large":    {Value: bytes.Repeat([]byte("l"), 4001)},
	} {
		e.Version, e.Generation = version, 11
		_, err := m.Store.Put(ns.Ref(key), e)
		must(t, err)
	}
	return m
}

// describe lists all that a file must keep. It rounds the times to live, which run on.
func (m *Memory) describe() (list []string) {
	name := func(number uint32) string {
		if number == cache.AnyCache {
			return "any"
		}
		return m.Caches.Name(number)
	}
	for _, ns := range m.Caches.All() {
		if part := m.Caches.ReserveToSave(ns); part > 0 {
			list = append(list, fmt.Sprint(ns.Name, part))
		}
	}
	for _, g := range m.Caches.List() {
		list = append(list, fmt.Sprint(name(g.Cache), g.Generation))
	}
	for shard := range cache.TagShards + 1 {
		tags := m.Store.AppendTags(nil, shard, 0, 0)
		if shard == cache.TagShards {
			tags = m.Store.AppendTagWatermarks(nil, 0)
		}
		for _, tag := range tags {
			list = append(list, fmt.Sprint(name(tag.Cache), tag.Tag))
		}
	}
	for num := range cache.Slots {
		m.Slots.Look(num, func(s *protocol.Slot) {
			state := s.Save()
			var items []cache.Item
			if s.Holds() {
				items = m.Store.AppendSlot(nil, num, cache.OwnedOnly)
			}
			list = append(list, fmt.Sprint(num, state, m.Store.Floors(num).Rest))
			for _, w := range m.Store.Floors(num).Caches {
				list = append(list, fmt.Sprint("floor ", name(w.Cache), w.Version))
			}
			for _, it := range items {
				if it.Entry.Expires != 0 {
					it.Entry.Expires = (it.Entry.Expires - m.Clock.Uptime()).Round(time.Hour)
				}
				list = append(list, fmt.Sprint(name(it.Ref.Cache), it.Ref.Hash, it.Ref.Key, it.Entry))
			}
		})
		for _, w := range m.Store.ForgottenDeletions(num) {
			list = append(list, fmt.Sprint(num, name(w.Cache), w.Version))
		}
	}
	for _, r := range m.Ends.Since(0) {
		list = append(list, fmt.Sprint(r))
	}
	slices.Sort(list)
	return list
}

// restores checks that a folder has the entries of want.
func restores(t *testing.T, f *Dir, want *Memory) {
	t.Helper()
	m := newMemory(t, 0)
	_, err := m.Caches.Add([]byte("another number"))
	must(t, err)
	image, fault := f.Load(t.Context(), *m)
	if fault != nil {
		t.Fatal(fault)
	}
	image.Restore()
	got, wanted := m.describe(), want.describe()
	for i := range max(len(got), len(wanted)) {
		if i >= min(len(got), len(wanted)) || got[i] != wanted[i] {
			t.Fatalf("it has\n%.200q\nwant\n%.200q", got[i:min(i+1, len(got))], wanted[i:min(i+1, len(wanted))])
		}
	}
}

// Every later version reads what the earlier ones have written. Format 2 has changed only the note, and
// entries2 to entries4 only the file of entries.
func TestSamplesOfAllFormats(t *testing.T) {
	lost := []Absentee{{Name: "c", DirID: 'c', Run: 1, For: NeededFor - time.Minute}, {Name: "d", DirID: 'd', Run: 1, For: NeededFor}}
	for path, history := range map[string]History{
		"testdata/format1":  {From: 1, Expected: lost},
		"testdata/format2":  sampleHistory(),
		"testdata/entries2": sampleHistory(),
		"testdata/entries3": sampleHistory(),
		"testdata/entries4": sampleHistory(),
	} {
		m := sample(t)
		if path == "testdata/entries4" {
			m.descend()
		}
		if path == "testdata/entries3" || path == "testdata/entries4" {
			must(t, m.Caches.Reserve("sessions", 0.25, true))
			m.Store.RaiseFloors(1, cache.FloorIn(m.Caches.Get("empty").Number, 22))
		}
		if strings.HasPrefix(path, "testdata/entries") {
			m.Ends.Merge([]ends.Record{{Scope: ends.Scope{Tag: 17, Only: 18}, Version: 20, Spared: []ends.Spared{{Hash: 21, EndedAt: 19}}}})
		}
		if _, err := os.Stat(path); *writeSample && err != nil {
			must(t, run(config(path), m))
			must(t, os.Remove(filepath.Join(path, lockFile)))
		}
		dir := t.TempDir()
		must(t, os.CopyFS(dir, os.DirFS(path)))
		f := open(t, config(dir))
		n, fault := f.Found()
		if fault != nil || n.Name != "a" || n.Run != 1 || n.Stage != Saved || !n.At.Equal(stop) || !reflect.DeepEqual(n.Needs, sampleNeeds) {
			t.Fatalf("%s: the note is %+v: %v", path, n, fault)
		}
		if !reflect.DeepEqual(n.History, history) {
			t.Errorf("%s: the history is %+v, want %+v", path, n.History, history)
		}
		restores(t, f, m)
	}
}

func TestEveryChangeIsNoticed(t *testing.T) {
	var file bytes.Buffer
	keys := config("").Keys
	w, err := newFrameWriter(&file, snapshotFile, keys)
	must(t, err)
	head := file.Len()
	must(t, errors.Join(w.write([]byte("one")), w.write([]byte("two")), w.write(nil)))
	read := func(b []byte, name string) (f *Fault) {
		r, f := newFrameReader(bytes.NewReader(b), name, keys)
		for content := b; f == nil && len(content) > 0; {
			content, f = r.read()
		}
		return f
	}
	whole := file.Bytes()
	if f := read(whole, snapshotFile); f != nil {
		t.Fatal(f)
	}
	for i := range whole {
		changed := slices.Clone(whole)
		changed[i] ^= 0x80
		want := Damaged
		if i == len(magic) || i == len(magic)+1 {
			want = Newer
		}
		if f, cut := read(changed, snapshotFile), read(whole[:i], snapshotFile); f == nil || f.Cause != want || cut == nil || cut.Cause != Damaged {
			t.Errorf("byte %d: changed %+v, cut %+v", i, f, cut)
		}
	}
	frame := 4 + 3 + w.aead.Overhead()
	if read(slices.Concat(whole[:head], whole[head+frame:]), snapshotFile) == nil || read(whole, manifestFile) == nil {
		t.Error("a missing frame, or another file's name, is not noticed")
	}
}

func TestFileOfAnEarlierStopIsRefused(t *testing.T) {
	cfg := config(t.TempDir())
	path := filepath.Join(cfg.Path, snapshotFile)
	must(t, run(cfg, sample(t)))
	old, err := os.ReadFile(path)
	must(t, err)
	must(t, run(cfg, sample(t)))
	must(t, os.WriteFile(path, old, 0o600))
	if _, f := open(t, cfg).Load(t.Context(), *newMemory(t, 0)); f == nil || f.Cause != Damaged {
		t.Errorf("the fault is %+v", f)
	}
}

func TestStartThatEndsAfterTheLoadKeepsTheFile(t *testing.T) {
	m, cfg := sample(t), config(t.TempDir())
	must(t, run(cfg, m))
	for range 2 {
		f := open(t, cfg)
		if _, fault := f.Found(); fault != nil {
			t.Fatal(fault)
		}
		restores(t, f, m)
		_, err := f.Leave(nil, History{From: 1}, nil)
		must(t, err)
		f.Close()
	}
}

// The sizes are on both sides of what the store copies, and of a frame.
func TestValuesOfAllSizes(t *testing.T) {
	m, cfg := sample(t), config(t.TempDir())
	const copiedUpTo = 4000 // see cache.Copies
	for i, size := range []int{1, 500, 2000, copiedUpTo, copiedUpTo + 1, frameBytes, frameBytes + 1, 1 << 20} {
		for j := range 2 {
			value := bytes.Repeat([]byte{byte(2*i + j)}, size)
			_, err := m.Store.Put(m.Caches.Get("empty").Ref(fmt.Sprint(size, j)), cache.Entry{Version: 1, Value: value})
			must(t, err)
		}
	}
	must(t, run(cfg, m))
	restores(t, open(t, cfg), m)
}

// After a crash at any step, a folder has its old file and its old run, or a later run. A file that it offers is whole.
func TestCrashAtEveryStep(t *testing.T) {
	m, errCrash := sample(t), errors.New("crash")
	for crashAt, err := 1, errCrash; err != nil; crashAt++ {
		cfg, steps, served := config(t.TempDir()), 0, false
		must(t, os.CopyFS(cfg.Path, os.DirFS("testdata/format1")))
		crashing := cfg
		crashing.Disk = func(string) error {
			if steps++; steps >= crashAt {
				return errCrash
			}
			return nil
		}
		var f *Dir
		if f, err = Open(crashing); err == nil {
			f.Load(t.Context(), *newMemory(t, 0))
			if err = markUsed(f); err == nil {
				served = true
				_, err = f.Leave(nil, History{From: 1}, m)
			}
			f.Close()
		}
		f = open(t, cfg)
		n, fault := f.Found()
		if served && n.Run != 2 || n.Run == 0 || err == nil && n.Stage != Saved || (fault == nil) != (n.Stage == Saved) {
			t.Fatalf("after step %d, with %v, the note is %+v: %v", crashAt, err, n, fault)
		}
		if n.Stage == Saved && (crashAt == 1 || n.Run == 2) {
			restores(t, f, m)
		}
	}
}
