package main

import (
	"context"
	"encoding/json"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/chaos/call"
)

type commitFunc = func(context.Context) error

// account has a field that JSON leaves out.
type account struct {
	Change int
	Hash   string `json:"-"`
}

// These are nil in a release that cannot build targets.go.
var (
	allFields  cluster.Codec[account]
	changeTags func(context.Context, *cluster.Node, *cluster.Cache[account], commitFunc, []string) error
)

// callRows makes the calls of a cache with a loader and ChangeTimeout.
func callRows(ctx context.Context, node *cluster.Node, c call.Call, r *call.Result) error {
	var loaded atomic.Bool
	o := cluster.Options[account]{
		TTL:  call.TTL,
		Tags: func(string, account) []string { return c.Tags },
		Load: func(context.Context, string) (account, error) {
			loaded.Store(true)
			return account{c.Value.Change, c.Value.Text}, nil
		},
	}
	if c.Cache == call.Accounts {
		o.Codec = allFields
	}
	if err := setField(&o, "ChangeTimeout", time.Minute); err != nil {
		return err
	}
	rows, err := cluster.NewCache(node, c.Cache, o)
	if err != nil {
		return err
	}
	r.HasTargets = changeTags != nil
	if c.Op == call.Change {
		return change(ctx, node, rows, c)
	}
	row, err := rows.Get(ctx, c.Key)
	r.Loaded = loaded.Load()
	if err == nil {
		r.Found, err = json.Marshal(call.Value{Change: row.Change, Text: row.Hash})
	}
	return err
}

func change(ctx context.Context, node *cluster.Node, rows *cluster.Cache[account], c call.Call) error {
	commit := func(context.Context) error {
		response, err := (&http.Client{Timeout: time.Minute}).Get(c.Commit)
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
	if len(c.Tags) > 0 {
		return changeTags(ctx, node, rows, commit, c.Tags)
	}
	type changer interface {
		Change(context.Context, commitFunc, ...string) error
	}
	return any(rows).(changer).Change(ctx, commit, c.Keys...)
}
