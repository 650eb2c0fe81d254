package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/tests/chaos/call"
	"github.com/peercache/peercache/tests/tools/fleet"
)

const (
	changedRows = 20
	// tooManyKeys is more than three nodes with fullMemory can mark, so they mark the whole cache.
	tooManyKeys = 4000
)

var rowTags = []string{"rows"}

// changes is the workload for Change and AllFields. It is the database too: each read brings along what the
// loader returns, and one commit changes all rows.
type changes struct {
	callers
	c       *fleet.Client
	commits atomic.Int64
}

func newChanges(l *lab) workload { return &changes{c: l.c} }

func rowKeys(count int) (keys []string) {
	for i := range count {
		keys = append(keys, strconv.Itoa(i))
	}
	return keys
}

func (w *changes) start(ctx context.Context) {
	w.repeat(func() bool {
		return w.onAny(func(n *fleet.Node) bool {
			return w.note(n, 1, 0, w.change(ctx, n, call.Call{Keys: rowKeys(changedRows)}))
		})
	})
}

func (w *changes) check(ctx context.Context) {
	for _, n := range w.nodes {
		for _, c := range []call.Call{{Keys: rowKeys(changedRows)}, {Tags: rowTags}, {Keys: rowKeys(tooManyKeys)}} {
			w.note(n, 1, 0, w.change(ctx, n, c))
		}
	}
	// No mark may be left. One read is not enough, because a load is not stored if its owner is slow.
	fleet.Await(ctx, 30*time.Second, "the rows are not cached", func() (bool, error) { return w.readRows(ctx, w.nodes[0]), nil })
}

// change makes a Change, and reads on all nodes just before its commit, just after it, and after the call.
func (w *changes) change(ctx context.Context, n *fleet.Node, c call.Call) error {
	nodes := w.nodes
	readEverywhere := func() {
		for _, reader := range nodes {
			w.readRows(ctx, reader)
		}
	}
	database := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		readEverywhere()
		w.commits.Add(1)
		readEverywhere()
	}))
	defer database.Close()
	c.Op, c.Cache, c.Commit = call.Change, "rows", database.URL
	results, err := post(ctx, w.c, n, c)
	if err == nil && results[0].Err != "" {
		err = errors.New(results[0].Err)
	}
	readEverywhere()
	return err
}

// readRows reads all rows on a node. They must be those of the last commit.
func (w *changes) readRows(ctx context.Context, n *fleet.Node) (allCached bool) {
	row := call.Value{Change: int(w.commits.Load()), Text: "hash"}
	var calls []call.Call
	for _, key := range rowKeys(changedRows) {
		calls = append(calls, call.Call{Op: call.ReadRow, Cache: "rows", Key: key, Value: row, Tags: rowTags})
	}
	begun := time.Now()
	results, err := post(ctx, w.c, n, calls...)
	wanted, _ := json.Marshal(row) // it has only a number and a text
	for _, r := range results {
		if r.Err != "" {
			err = errors.New(r.Err)
		} else if string(r.Found) != string(wanted) {
			err = fmt.Errorf("%w: a row is %s, want %s", errWrong, r.Found, wanted)
		}
	}
	w.note(n, len(calls), time.Since(begun), err)
	return !slices.ContainsFunc(results, func(r call.Result) bool { return r.Loaded })
}
