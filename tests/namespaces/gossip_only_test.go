//go:build long

package namespaces

import (
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A host keeps its UDP, so gossip still hears it. The others must go on as in a partition, and take it back afterwards.
func TestNamespacesMemberAnswersOnlyGossip(t *testing.T) {
	program := needNamespaces(t)
	for name, match := range map[string]string{
		"all TCP":      "meta l4proto tcp",
		"long packets": "meta length > 1400",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pods := startPods(t, program)
			cutOff, majority := pods[0], pods[1:]
			cutOff.host.nft(fmt.Sprintf(`table inet t {
				chain in { type filter hook input priority 0; %[1]s drop; }
				chain out { type filter hook postrouting priority 0; %[1]s drop; }
			}`, match))
			for _, p := range majority { // a wrong MTU breaks a connection only at its first long packet
				key := 0
				harness.Eventually(t, "the member is dropped", func() bool {
					key++
					p.ask(fmt.Sprint("set-long k", key))
					return p.ask("owners") == "2"
				})
			}
			majority[0].awaitSuccess("set-long")

			for i := range 5 * podKeys {
				for _, command := range []string{"set-long", "get", "delete"} {
					if got := majority[i%2].ask(fmt.Sprint(command, " k", i)); got != noError {
						t.Fatalf("the majority answers %q to a %s", got, command)
					}
				}
			}
			if got := cutOff.ask("get k0"); !strings.Contains(got, cluster.ErrUnavailable.Error()) {
				t.Errorf("the member that is cut off answers %q, want ErrUnavailable", got)
			}

			cutOff.host.nft("delete table inet t")
			awaitOwners(t, pods...)
			cutOff.awaitSuccess("set-long")
		})
	}
}
