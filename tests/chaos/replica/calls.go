package main

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"runtime"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/chaos/call"
)

// do makes a call, and notes in r what it has found.
func do(ctx context.Context, node *cluster.Node, s *shop, c call.Call, r *call.Result) error {
	switch {
	case c.Op == call.Rush:
		rush(c.Value.At)
		return nil
	case c.Op == call.EndSessions:
		return s.endSessions(ctx, c.Key)
	case c.Op == call.LoadPage:
		return loadPage(ctx, node, c.Size)
	case c.Op == call.ReadRow, c.Op == call.Change:
		return newer.callRows(ctx, node, c, r)
	case c.Store != "":
		return s.visit(ctx, c, r)
	}
	o := cluster.Options[call.Value]{TTL: call.TTL}
	if c.Keep {
		o.KeepDeleted = call.KeepDeleted
	}
	if c.Op == call.Invalidate { // only values from Set and Update have tags
		o.Tags = func(string, call.Value) []string { return nil }
	}
	if c.AllFields {
		o.Codec = newer.allFields
	}
	values, err := cluster.NewCache(node, c.Cache, o)
	if err != nil {
		return err
	}
	switch c.Op {
	case call.Read:
		return read(ctx, node, values, c.Key, r)
	case call.Set:
		return values.Set(ctx, c.Key, c.Value, cluster.Tags(c.Tags...))
	case call.Update:
		_, err := values.Update(ctx, c.Key, func(old call.Value, found bool) (_ call.Value, err error) {
			if r.Found = nil; found {
				r.Found, err = json.Marshal(old)
			}
			return c.Value, err
		}, cluster.Tags(c.Tags...))
		return err
	case call.Load:
		v, err := values.GetOrLoad(ctx, c.Key, func(context.Context) (call.Value, error) { return c.Value, nil })
		if err == nil {
			r.Found, err = json.Marshal(v)
		}
		return err
	case call.Delete:
		return values.Delete(ctx, c.Key)
	case call.Clear:
		return values.Clear(ctx)
	case call.Invalidate:
		return values.InvalidateTags(ctx, c.Tags...)
	case call.Add:
		return add(ctx, node, c, r)
	}
	return fmt.Errorf("there is no call %q", c.Op)
}

func loadPage(ctx context.Context, node *cluster.Node, size int) error {
	pages, err := cluster.NewCache(node, "pages", cluster.Options[[]byte]{})
	if err != nil {
		return err
	}
	_, err = pages.GetOrLoad(ctx, rand.Text(), func(context.Context) ([]byte, error) { return make([]byte, size), nil })
	return err
}

// rush lets 200 goroutines compute on two processors.
func rush(begin time.Time) {
	runtime.GOMAXPROCS(2)
	for range 200 {
		go func() { // ends with the rush
			time.Sleep(time.Until(begin))
			for time.Since(begin) < call.RushFor {
				sha256.Sum256(make([]byte, 4096))
			}
		}()
	}
}

// read reads a key twice: as a value, and as the bytes that are stored.
func read(ctx context.Context, node *cluster.Node, values *cluster.Cache[call.Value], key string, r *call.Result) error {
	item, err := values.Read(ctx, key)
	if err != nil {
		return err
	}
	r.Expires = item.Expires
	if r.Found, err = json.Marshal(item.Value); err != nil {
		return err
	}
	raw, err := cluster.NewCache(node, values.Name(), cluster.Options[[]byte]{TTL: call.TTL})
	if err == nil {
		r.Stored, err = raw.Get(ctx, key)
	}
	return err
}

func add(ctx context.Context, node *cluster.Node, c call.Call, r *call.Result) error {
	numbers, err := cluster.NewCache(node, c.Cache+"-numbers", cluster.Options[int]{})
	if err != nil {
		return err
	}
	sum, err := cluster.Add(ctx, numbers, c.Key, 1)
	r.Found = fmt.Append(nil, sum)
	return err
}
