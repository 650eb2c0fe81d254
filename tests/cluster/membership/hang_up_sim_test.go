//go:build long

package membership

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// hangUpWait is how long nodes wait for a seed that hangs up.
const hangUpWait = 5 * time.Second

// proxy accepts connections at a host's gossip port, and passes each to serve.
func proxy(s *harness.Simulation, h *simnet.Host, serve func(net.Conn)) net.Listener {
	ln, err := h.Process().Listen(context.Background(), "tcp", h.Addr()+harness.SimPort)
	if err != nil {
		s.T.Fatal(err)
	}
	go func() { // ends with the listener or the network
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			serve(c)
		}
	}()
	return ln
}

func hangUp(c net.Conn) { _ = c.Close() }

// A service mesh's proxy accepts connections for a pod that has not started, and closes them.
func TestSimSeedHangsUp(t *testing.T) {
	for name, serve := range map[string]func(net.Conn){
		"at once":       hangUp,
		"after reading": func(c net.Conn) { _, _ = c.Read(make([]byte, 1024)); hangUp(c) },
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 3, simnet.LAN(), func(s *harness.Simulation) {
				hosts := []*simnet.Host{s.Host(), s.Host(), s.Host(), s.Host()}
				var join []string
				for _, h := range hosts {
					join = append(join, h.Addr()+harness.SimPort)
				}
				mesh := proxy(s, hosts[3], serve)
				var logs [3]harness.NodeLog
				for i := range logs {
					s.Use(s.StartOn(hosts[i], fmt.Sprint("n", i), join, harness.LogTo(&logs[i])))
				}
				harness.WaitActive(s.T, harness.OnlyNodes(s.All())...)
				if took := time.Since(s.Start); took < hangUpWait || took > hangUpWait+cluster.DefaultJoinWait {
					s.Errorf("they served after %v", took)
				}
				s.Agreed()
				for i := range logs {
					if logs[i].Count("level=WARN", "starting without", join[3], "closed it without an answer") != 1 {
						s.Errorf("want one warning that names the seed:\n%s", &logs[i])
					}
				}
				_ = mesh.Close()
				s.Use(s.StartOn(hosts[3], "late", nil, nil)) // it has no Join, so they must find it
				s.Agreed()
			})
		})
	}
}

// A seed that accepts and stays silent may be a paused member. One that hangs up beside it changes nothing.
func TestSimSilentSeedStillBlocks(t *testing.T) {
	harness.Simulate(t, 4, simnet.LAN(), func(s *harness.Simulation) {
		silent, closing, h := s.Host(), s.Host(), s.Host()
		proxy(s, silent, func(net.Conn) {})
		proxy(s, closing, hangUp)
		join := []string{silent.Addr() + harness.SimPort, closing.Addr() + harness.SimPort}
		if n, err := cluster.Start(context.Background(), s.Config("n", h, h.Process(), join)); err == nil {
			s.Errorf("it has started after %v", time.Since(s.Start))
			_ = n.Close()
		}
	})
}
