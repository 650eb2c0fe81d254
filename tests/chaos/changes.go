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
	"strings"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/tests/chaos/call"
	"github.com/peercache/peercache/tests/tools/fleet"
)

const (
	changedRows = 20
	// tooManyKeys is more than three nodes with fullMemory can mark.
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
			return w.note(n, 1, 0, w.change(ctx, n, call.Call{Keys: rowKeys(changedRows)}, true))
		})
	})
}

func (w *changes) check(ctx context.Context) {
	upgraded := w.checkAccounts(ctx)
	allUpgraded := len(upgraded) == len(w.nodes)
	for _, n := range w.nodes {
		w.note(n, 1, 0, w.change(ctx, n, call.Call{Keys: rowKeys(changedRows)}, true))
	}
	for _, n := range upgraded {
		w.note(n, 1, 0, w.change(ctx, n, call.Call{Tags: rowTags}, allUpgraded))
		err := w.change(ctx, n, call.Call{Keys: rowKeys(tooManyKeys)}, true)
		if !allUpgraded {
			err = wantEarlyRefusal(err)
		}
		w.note(n, 1, 0, err)
	}
	w.awaitCached(ctx, w.nodes[0], "rows", w.row(), w.row()) // no mark is left
}

// awaitCached reads all rows until that runs no loader. A load is not stored if its owner is slow.
func (w *changes) awaitCached(ctx context.Context, n *fleet.Node, cache string, source, want call.Value) {
	fleet.Await(ctx, 30*time.Second, "the "+cache+" are not cached", func() (bool, error) {
		return w.readRows(ctx, n, cache, source, want), nil
	})
}

// wantEarlyRefusal accepts only the error that Change returns before it sends anything.
func wantEarlyRefusal(err error) error {
	if err != nil && strings.Contains(err.Error(), "until all members are upgraded") {
		return nil
	}
	return fmt.Errorf("%w: a Change of too many keys returns %v", errWrong, err)
}

// checkAccounts lets each node read what another one has loaded. It returns those that use AllFields.
func (w *changes) checkAccounts(ctx context.Context) (upgraded []*fleet.Node) {
	for _, n := range w.nodes {
		results, err := post(ctx, w.c, n, call.Call{Op: call.ReadRow, Cache: "versions", Key: "any"})
		fleet.Must(err)
		source, want := call.Value{Change: 1, Text: "hash"}, call.Value{Change: 1}
		if results[0].HasTargets {
			upgraded = append(upgraded, n)
			want = source
		}
		w.awaitCached(ctx, n, call.Accounts, source, want)
	}
	return upgraded
}

func (w *changes) row() call.Value { return call.Value{Change: int(w.commits.Load())} }

// change makes a Change, and reads on all nodes just before its commit and after the call. If all nodes
// see its marks, it also reads just after the commit.
func (w *changes) change(ctx context.Context, n *fleet.Node, c call.Call, allSeeMarks bool) error {
	nodes := w.nodes
	readEverywhere := func() {
		for _, reader := range nodes {
			w.readRows(ctx, reader, "rows", w.row(), w.row())
		}
	}
	database := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		readEverywhere()
		w.commits.Add(1)
		if allSeeMarks {
			readEverywhere()
		}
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

// readRows reads all rows on a node, whose loader returns source.
func (w *changes) readRows(ctx context.Context, n *fleet.Node, cache string, source, want call.Value) (allCached bool) {
	var calls []call.Call
	for _, key := range rowKeys(changedRows) {
		calls = append(calls, call.Call{Op: call.ReadRow, Cache: cache, Key: key, Value: source, Tags: rowTags})
	}
	begun := time.Now()
	results, err := post(ctx, w.c, n, calls...)
	wanted, _ := json.Marshal(want) // it has only a number and a text
	for _, r := range results {
		if r.Err != "" {
			err = errors.New(r.Err)
		} else if string(r.Found) != string(wanted) {
			err = fmt.Errorf("%w: one of the %s is %s, want %s", errWrong, cache, r.Found, wanted)
		}
	}
	w.note(n, len(calls), time.Since(begun), err)
	return !slices.ContainsFunc(results, func(r call.Result) bool { return r.Loaded })
}
