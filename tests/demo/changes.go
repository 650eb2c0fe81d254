package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

func (st *story) logout(ctx context.Context) {
	gone := st.sessions[len(st.sessions)/2]
	st.s.text("the session of " + gone.user + ":")
	for _, n := range st.nodes[:2] { // gives both a copy that the logout must remove
		st.s.line(n.Name, "read it", "found", st.find(ctx, n, gone).Took)
	}
	st.s.line("n3", "delete it", "done", st.remove(ctx, st.nodes[2], gone.path()))
	st.when = "after a logout on n3: "
	for _, n := range st.nodes {
		st.s.line(n.Name, "read it", "not found", st.miss(ctx, n, gone.path()))
	}
	for _, s := range st.sessions {
		if s.token != gone.token {
			st.find(ctx, st.nodes[0], s)
		}
	}
}

var orderField = regexp.MustCompile(`"activeOrderId":(null|[0-9]+)`)

func (st *story) overwrite(ctx context.Context) {
	s := st.sessions[0]
	for _, n := range st.nodes { // gives all a copy that the change must replace
		st.find(ctx, n, s)
	}
	const order = `"activeOrderId":4711`
	changed := s
	changed.doc = orderField.ReplaceAll(s.doc, []byte(order))
	if bytes.Equal(changed.doc, s.doc) {
		st.must(errors.New("the first session has no activeOrderId to change"))
	}
	st.s.line("n2", "write a session with a new order", "stored", st.put(ctx, st.nodes[1], sessionsPath, changed.doc))
	st.when = "after an overwrite on n2: "
	for _, n := range st.nodes {
		st.s.line(n.Name, "read it", "has the new order", st.find(ctx, n, changed).Took)
	}
}

// expire tries again with twice the time if the machine was too slow to read the entry before its end.
func (st *story) expire(ctx context.Context) {
	const path = demoPath + "offer"
	const longest = 20 * time.Second
	for ttl := st.ttl; ttl < longest; ttl *= 2 {
		begin := time.Now()
		took := st.put(ctx, st.nodes[0], path+"?ttl="+ttl.String(), []byte("today only"))
		written := time.Now()
		early := fleet.Run(func() {
			for _, n := range st.nodes {
				st.get(ctx, n, path, []byte("today only"))
			}
		})
		if early != nil && time.Since(begin) >= ttl {
			continue
		}
		st.must(early)
		st.s.line("n1", "write an entry for "+ttl.String(), "found on all nodes", took)
		fleet.Pause(ctx, time.Until(written.Add(ttl+20*time.Millisecond)))
		for _, n := range st.nodes {
			st.miss(ctx, n, path)
		}
		st.s.line("", "wait, and read it on all nodes", "not found", time.Since(written))
		return
	}
	st.must(fmt.Errorf("this machine is too slow for a write and three reads in %v", longest/2))
}

func (st *story) clear(ctx context.Context) {
	const kept = demoPath + "kept"
	st.put(ctx, st.nodes[0], kept, []byte("another cache"))
	for _, n := range st.nodes {
		for _, s := range st.sessions[1:3] { // gives all copies that the clear must remove
			st.find(ctx, n, s)
		}
	}
	st.s.line("n2", "delete all sessions", "done", st.remove(ctx, st.nodes[1], sessionsPath))
	for _, n := range st.nodes {
		begin := time.Now()
		st.when = "after a clear on n2: "
		for _, s := range st.sessions {
			st.miss(ctx, n, s.path())
		}
		took := time.Since(begin)
		st.when = "after the clear of another cache: "
		st.get(ctx, n, kept, []byte("another cache"))
		st.s.line(n.Name, fmt.Sprintf("read %d sessions", len(st.sessions)), "none found; other caches are intact", took)
	}
}
