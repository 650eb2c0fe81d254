//go:build long

package daemon

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"github.com/peercache/peercache/tests/tools/fleet"
	"github.com/peercache/peercache/tests/tools/slow"
	"github.com/peercache/peercache/tests/tools/testutil"
)

const (
	nameServerVariable = "TEST_NAME_SERVER"
	serviceName        = "_gossip._tcp.shop.test."
	machineName        = "machine.shop.test."
)

// A program that a test has started sends all its queries to the test's DNS server.
func init() {
	server := os.Getenv(nameServerVariable)
	if server == "" {
		return
	}
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", server)
	}}
}

// nameServer has an SRV record for each port, and the loopback address for their target.
type nameServer struct {
	addr string

	mu    sync.Mutex // guards ports
	ports []int
}

func startNameServer(t *testing.T) *nameServer {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &nameServer{addr: conn.LocalAddr().String()}
	var serving sync.WaitGroup
	serving.Go(func() { _ = dns.ActivateAndServe(nil, conn, s) }) // ends when conn is closed
	t.Cleanup(func() {
		_ = conn.Close()
		serving.Wait()
	})
	return s
}

func (s *nameServer) publish(ports []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ports = slices.Clone(ports)
}

func (s *nameServer) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q, reply := query.Question[0], new(dns.Msg).SetReply(query)
	reply.Authoritative = true
	header := dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: dns.ClassINET}
	switch {
	case q.Name == serviceName && q.Qtype == dns.TypeSRV:
		for _, port := range s.ports {
			reply.Answer = append(reply.Answer, &dns.SRV{Hdr: header, Port: uint16(port), Target: machineName})
		}
	case q.Name == machineName && q.Qtype == dns.TypeA:
		reply.Answer = append(reply.Answer, &dns.A{Hdr: header, A: net.IPv4(127, 0, 0, 1)})
	case q.Name != machineName:
		reply.Rcode = dns.RcodeNameError
	}
	_ = w.WriteMsg(reply) // the program asks again
}

// Every process has another port. A record comes when its process serves, and goes one step after that has ended.
func TestProcessesDeployThroughSRV(t *testing.T) {
	slow.Programs(t)
	const keys, join = 200, "dnssrv+" + serviceName
	names := startNameServer(t)
	useNames := func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, nameServerVariable+"="+names.addr) }
	launch := func(port int) *program {
		return startAs(t, DemoNode, useNames, "-name", fmt.Sprint("at-", port), "-bind", testutil.Loopback(port),
			"-http", "127.0.0.1:0", "-request-timeout", "20s", "-join", join)
	}
	serving := func(p *program) *fleet.Node {
		p.accepts(t)
		return &fleet.Node{Name: p.line.Name, URL: "http://" + p.line.HTTP}
	}
	var all []int
	for len(all) < 6 {
		if port := testutil.FreePort(t); !slices.Contains(all, port) {
			all = append(all, port)
		}
	}

	names.publish(all[:3])
	old := []*program{launch(all[0]), launch(all[1]), launch(all[2])}
	nodes := []*fleet.Node{serving(old[0]), serving(old[1]), serving(old[2])}
	ctx, client, rng := t.Context(), fleet.NewClient(), rand.New(rand.NewPCG(1, 1))
	defer client.Close()
	load := fleet.NewLoad(client, keys)
	err := fleet.Run(func() {
		defer load.Stop()
		client.AwaitReady(ctx, nodes)
		load.Use(nodes)
		load.Fill(ctx, rng)
		load.Start(ctx, rng, 50)
		for i, p := range old {
			nodes[i] = serving(launch(all[3+i]))
			names.publish(all[i : 4+i])
			load.Use(nodes)
			fleet.Must(p.cmd.Process.Signal(syscall.SIGTERM))
			if status := p.ends(t); status != exitOK {
				t.Errorf("exit status %d\n%s", status, p.stderr.String())
			}
			client.AwaitReady(ctx, nodes)
		}
		load.Stop()
		if exist := load.Check(ctx, nodes[0]); exist < keys/4 {
			t.Errorf("%d of %d keys exist", exist, keys)
		}
	})
	if got := load.Results(); err != nil || got.Failed+got.Lost+got.Wrong > 0 {
		t.Errorf("error %v, results %+v", err, got)
	}

	tool := startAs(t, Peercache, useNames, "caches", "-timeout", "20s", "-join", join)
	out, err := io.ReadAll(tool.stdout)
	if status := tool.ends(t); status != exitOK || !strings.Contains(string(out), "load") {
		t.Errorf("a client prints %q, error %v, exit status %d\n%s", out, err, status, tool.stderr.String())
	}
}
