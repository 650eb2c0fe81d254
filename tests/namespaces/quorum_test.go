//go:build long

package namespaces

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A pod is a node with a host of its own.
type pod struct {
	*nodeProcess
	host *namespace
}

var podAddrs = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}

func startPod(host *namespace, addr string) pod {
	return pod{host.start(map[string]any{"Name": addr, "Join": podAddrs, "RequestTimeout": 0}, usualPorts(addr)), host}
}

// startPods starts three nodes with default settings. Join always lists all three, so no lookup tells of their end.
func startPods(t *testing.T, program string) (pods []pod) {
	l := newLAN(t, program)
	for _, addr := range podAddrs {
		pods = append(pods, startPod(l.host(addr+"/24"), addr))
	}
	awaitOwners(t, pods...)
	for _, p := range pods {
		p.awaitSuccess("set")
	}
	return pods
}

// awaitOwners waits until the pods are the whole cluster.
func awaitOwners(t *testing.T, pods ...pod) {
	t.Helper()
	for _, p := range pods {
		harness.Eventually(t, "the pods are one cluster", func() bool { return p.ask("owners") == fmt.Sprint(len(pods)) })
	}
}

// podKeys is enough for each node to own some.
const podKeys = 20

// awaitSuccess repeats a command for each key until it succeeds.
func (p pod) awaitSuccess(command string) {
	p.t.Helper()
	for i := range podKeys {
		call := fmt.Sprint(command, " k", i)
		harness.Eventually(p.t, call+" succeeds", func() bool { return p.ask(call) == noError })
	}
}

// remove kills the process, so that the kernel closes its connections. Nothing else leaves the host any more: a dial
// that was refused would show the end too, and a pod's address may be gone before the first one.
func (p pod) remove() {
	p.host.nft("table inet t { chain in { type filter hook input priority 0; policy drop; }; }")
	if err := p.process.Kill(); err != nil {
		p.t.Fatal(err)
	}
}

func TestNamespacesQuorum(t *testing.T) {
	program := needNamespaces(t)
	t.Run("scale-in from three to one without Leave", func(t *testing.T) {
		t.Parallel()
		pods := startPods(t, program)
		for _, p := range pods[:2] {
			p.remove()
		}
		awaitOwners(t, pods[2])
		pods[2].awaitSuccess("set")
		pods[2].awaitSuccess("get")
	})
	t.Run("a restart beside a dead host", func(t *testing.T) {
		t.Parallel()
		pods := startPods(t, program)
		pods[0].host.bridge.ip("link set " + pods[0].host.port + " nomaster") // the tie-breaker
		pods[0].remove()
		restartAt := time.After(8 * time.Second)
		pods[1].awaitSuccess("set")
		<-restartAt
		if err := pods[2].process.Kill(); err != nil {
			t.Fatal(err)
		}
		if _, err := pods[2].process.Wait(); err != nil { // frees the ports
			t.Fatal(err)
		}
		pods[2] = startPod(pods[2].host, podAddrs[2])
		for _, p := range pods[1:] {
			p.awaitSuccess("get")
			p.awaitSuccess("set")
		}
	})
	t.Run("partition", func(t *testing.T) {
		t.Parallel()
		pods := startPods(t, program)
		alone, majority := pods[0], pods[1:]
		alone.host.bridge.ip("link set " + alone.host.port + " nomaster")
		majority[0].awaitSuccess("delete")

		awaitOwners(t, alone) // its Patience is over
		for i := range podKeys {
			for _, command := range []string{"get", "set"} {
				if got := alone.ask(fmt.Sprint(command, " k", i)); !strings.Contains(got, cluster.ErrUnavailable.Error()) {
					t.Fatalf("the minority answers %q to a %s, want ErrUnavailable", got, command)
				}
			}
		}
		if got := alone.ask("ready"); got != noError {
			t.Errorf("the minority is not ready: %s", got)
		}

		alone.host.bridge.ip("link set " + alone.host.port + " master lan")
		awaitOwners(t, pods...)
		for i := range podKeys {
			harness.Eventually(t, "the deleted key is a miss", func() bool {
				got := alone.ask(fmt.Sprint("get k", i))
				if got == noError {
					t.Fatal("a deleted value is back")
				}
				return got == cluster.ErrNotFound.Error()
			})
		}
	})
}
