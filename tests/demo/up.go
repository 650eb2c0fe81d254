package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// keepUp starts three nodes and keeps them running until ctx ends, or until the process
// that started this one is gone.
func keepUp(ctx context.Context, s *screen, f *fleet.Fleet) {
	st := newStory(s, f, nil, 0)
	defer st.c.Close()
	s.step("Start three nodes")
	st.start(ctx)
	s.step("Try these commands in another terminal")
	for _, line := range hints(st.nodes, f) {
		s.text(line)
	}
	s.step("Running until Ctrl-C")
	s.text("In a terminal:  " + f.Program + " status -watch -http " + st.nodes[0].HTTP)
	s.text(fmt.Sprintf("Crash a node:   %s %d", fleet.KillCommand, st.nodes[2].Process.Pid))
	s.text("In a browser:   " + s.in(bold, st.nodes[0].URL+"/"))
	parent := os.Getppid()
	for ctx.Err() == nil && os.Getppid() == parent && len(st.nodes) > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
		st.nodes = slices.DeleteFunc(st.nodes, func(n *fleet.Node) bool {
			select {
			case <-n.Ended:
				s.text(n.Name + " has ended")
				return true
			default:
				return false
			}
		})
	}
	s.step("Stop the nodes")
	st.stop(context.WithoutCancel(ctx))
}

// hints returns commands to try.
func hints(nodes []*fleet.Node, f *fleet.Fleet) []string {
	a, b, c := nodes[0].URL, nodes[1].URL, nodes[2].URL
	return []string{
		"# Write through one node, read through another, delete through the third, read again.",
		"# Read twice before the delete: the header Peercache-From says where the value came from.",
		"curl -i -X PUT --data hello " + a + "/v1/caches/demo/greeting",
		"curl -i " + b + "/v1/caches/demo/greeting",
		"curl -i -X DELETE " + c + "/v1/caches/demo/greeting",
		"curl -i " + b + "/v1/caches/demo/greeting",
		"",
		"# Write and read a session of a shop, and delete all sessions.",
		"head -n 1 testdata/vendure-sessions.jsonl | curl -i -X PUT --data-binary @- " + a + "/v1/sessions",
		`curl -i ` + c + `/v1/sessions/$(head -n 1 testdata/vendure-sessions.jsonl | sed 's/.*"token":"\([0-9a-f]*\)","exp.*/\1/')`,
		"curl -i -X DELETE " + b + "/v1/sessions",
		"",
		"# See the members, the nodes that have a key, and the counters of a node.",
		"curl " + a + "/v1/members",
		"curl '" + a + "/v1/where?cache=demo&key=greeting'",
		"curl " + a + "/v1/stats",
		"",
		"# Start a fourth node.",
		fmt.Sprintf("%s -name n4 -bind 127.0.0.1:0 -http 127.0.0.1:0 -join %s -secret-file %s", f.Program, nodes[0].Gossip, f.SecretFile),
	}
}
