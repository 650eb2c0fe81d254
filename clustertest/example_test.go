package clustertest_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

var t *testing.T // stands for the parameter of your test

// A logout outlasts a replica that hangs, and that replica does not bring the session back.
func ExamplePause() {
	synctest.Test(t, func(t *testing.T) {
		nodes := clustertest.Start(t, 3)
		var sessions []*cluster.Cache[string]
		for _, node := range nodes {
			c, err := cluster.NewCache(node, "sessions", cluster.Options[string]{})
			if err != nil {
				t.Fatal(err)
			}
			sessions = append(sessions, c)
		}
		if err := sessions[2].Set(t.Context(), "token", "ada"); err != nil {
			t.Fatal(err)
		}

		clustertest.Pause(t, nodes[2])
		if err := sessions[0].Delete(t.Context(), "token"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // virtual time
		clustertest.Resume(t, nodes[2])

		if user, err := sessions[2].Get(t.Context(), "token"); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("after the logout: %q, %v", user, err)
		}
	})
}
