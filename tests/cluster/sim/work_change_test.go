package sim

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// marked is what Change needs for a shared cache: its marks must not be lost.
const marked = intact | reserved | upgraded

// watchedList is read only by watchers.
const watchedList = "watched0"

// changes reads and changes two tables through shared caches. Writers name the keys of rows, and the tags of lists.
type changes struct {
	apps[*changeApp]
	w           *world
	rows, lists *source
}

type changeApp struct {
	rows, lists *cluster.Cache[int]
	watched     atomic.Int64 // the last row that the watcher has got
}

func newChanges(w *world) workload { return &changes{w: w, rows: newSource(w), lists: newSource(w)} }

func (x *changes) open(p *process) {
	o := cluster.Options[int]{LoadMany: x.rows.loadMany, NegativeTTL: time.Hour, ChangeTimeout: x.w.changeTimeout(), SourceLag: x.rows.lag}
	if x.w.with("fresh") {
		o.NegativeTTL, o.Fresh = 0, 100*time.Millisecond
	}
	a := &changeApp{rows: must(harness.NewCache(p.Node, "rows", o))}
	o.LoadMany, o.ChangeTimeout = x.lists.loadMany, time.Minute // the shorter one counts
	if x.w.with("keytags") {
		o.KeyTags = func(key string) []string { return []string{tagOf(key)} }
	} else {
		o.Tags = func(key string, _ int) []string { return []string{tagOf(key)} }
	}
	a.lists = must(harness.NewCache(p.Node, "lists", o))
	x.put(p, a)
	x.w.whenStarted(p, func() { a.watch(x.w.life) })
}

// watch follows a key as the guide says: with Watch, and a Get after each error.
func (a *changeApp) watch(ctx context.Context) {
	for item, err := range a.lists.Watch(ctx, watchedList) {
		row := item.Value
		for ; err != nil; time.Sleep(10 * time.Millisecond) {
			if ctx.Err() != nil || errors.Is(err, cluster.ErrClosed) {
				return
			}
			row, err = orAbsent(a.lists.Get(ctx, watchedList))
		}
		a.watched.Store(int64(row))
	}
}

func (x *changes) callers() []caller {
	readAny := func(s *story) { x.read(s, s.pick(), oneOf(s.r, rowKeys...)) }
	return []caller{{3, 2 * time.Second, x.change}, {6, 150 * time.Millisecond, readAny}}
}

func (x *changes) change(s *story) {
	p := s.pick()
	a, keys := x.on(p), []string{oneOf(s.r, rowKeys...)}
	if s.oneIn(3) {
		keys = append(keys, oneOf(s.r, rowKeys...))
	}
	targets := []cluster.Target{a.rows.ForKeys(keys...)}
	lists := append(slices.Clone(rowKeys), watchedList)
	switch s.r.IntN(8) {
	case 0:
		targets = append(targets, a.lists.ForAll())
	case 1, 2, 3:
		lists = nil
	default:
		targets = append(targets, a.lists.ForTags(tagOf(keys[0])))
		lists = keysWithTag(lists, tagOf(keys[0]))
	}
	s.transact(p, func() {
		x.rows.commit(s, keys...)
		x.lists.commit(s, lists...)
	}, targets...)
	s.readBack(s.witnesses(), func(s *story, p *process) { x.read(s, p, keys[0]) })
}

// read uses each way to read a key through a loader. Some store what they have got, which later reads check.
func (x *changes) read(s *story, p *process, key string) {
	ctx, cancel := within(time.Second)
	defer cancel()
	a := x.on(p)
	c, db := a.rows, x.rows
	if s.oneIn(2) {
		c, db = a.lists, x.lists
	}
	way := oneOf(s.r, "Get", "Get", "GetOrLoad", "GetMany", "SetIf")
	if s.oneIn(16) { // these wait while the key is marked
		way = oneOf(s.r, "Update", "Edit")
	}
	got, err := orAbsent(readRow(ctx, way, c, db, key))
	if err == nil {
		db.claimNotBehind(s, marked, way+" of the "+c.Name(), key, got)
	} else if way != "Update" && way != "Edit" {
		s.failed(way, err)
	}
}

func readRow(ctx context.Context, way string, c *cluster.Cache[int], db *source, key string) (row int, err error) {
	switch way {
	case "GetOrLoad":
		return c.GetOrLoad(ctx, key, func(ctx context.Context) (int, error) { return db.load(ctx, key) })
	case "GetMany":
		rows, err := c.GetMany(ctx, []string{"key0", key, "key1"})
		return rowIn(rows, key), err
	case "SetIf":
		item, err := c.Read(ctx, key)
		row, err := orAbsent(item.Value, err)
		if err == nil {
			_ = c.SetIf(ctx, key, row, item.Version)
		}
		return row, err
	case "Update":
		return c.Update(ctx, key, func(row int, found bool) (int, error) {
			if !found {
				return absent, nil
			}
			return row, nil
		})
	case "Edit":
		err = c.Edit(ctx, key, func(e *cluster.Entry[int]) (bool, error) {
			if !e.Found {
				e.Found, e.Value = true, absent
			}
			row = e.Value
			return true, nil
		})
		return row, err
	}
	return c.Get(ctx, key)
}

func (x *changes) probe(p *process) error {
	a := x.on(p)
	return errors.Join(
		x.w.probeChange(p, a.rows.ForKeys("probe/"+p.Name())),
		probeKeeping("rows", a.rows.Get, a.rows.Stats),
		probeKeeping("lists", a.lists.Get, a.lists.Stats),
	)
}

func (x *changes) check(s *story) {
	for _, p := range s.running() {
		x.lists.claimNotBehind(s.since(s.now(), p), marked, "the watcher", watchedList, int(x.on(p).watched.Load()))
	}
}
