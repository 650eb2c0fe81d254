//go:build long

package membership

import (
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMemberInAPreforkChildGetsAdvice(t *testing.T) {
	parent := harness.StartNode(t, "parent", nil, nil)
	for _, variable := range []string{"FIBER_PREFORK_CHILD", "FASTHTTP_PREFORK_CHILD", "NO_PREFORK_CHILD"} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv(variable, "1")
			for name, c := range map[string]struct {
				cfg           cluster.Config
				fails, member bool
			}{
				"Bind is taken": {cluster.Config{Bind: parent.GossipAddr()}, true, true},
				"Peer is taken": {cluster.Config{Peer: parent.PeerAddr()}, true, true},
				"zero":          {cluster.Config{}, false, true},
				"client":        {cluster.Config{Client: true, Join: []string{parent.GossipAddr()}}, false, false},
			} {
				var log harness.NodeLog
				c.cfg.Logger = log.Logger()
				n, err := cluster.Start(t.Context(), c.cfg)
				told := log.String()
				if err == nil {
					_ = n.Close()
				} else {
					told = err.Error()
				}
				isChild := c.member && variable != "NO_PREFORK_CHILD"
				wantsAdvice := isChild || c.fails
				if (err != nil) != c.fails || strings.Contains(told, "Config.Client") != wantsAdvice || strings.Contains(told, "prefork") != isChild {
					t.Errorf("%s: the error is %v, and the log has %q", name, err, log.String())
				}
			}
		})
	}
}
