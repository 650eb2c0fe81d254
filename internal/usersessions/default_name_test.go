//go:build long

package usersessions_test

import (
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Two stores with one cache would accept each other's tokens, so a customer could log in as staff.
func TestSecondStoreNeedsAName(t *testing.T) {
	stores := map[string]func(n *cluster.Node, name string, reserve float64) error{
		"scs": func(n *cluster.Node, name string, reserve float64) error {
			_, err := scsstore.New(n, scsstore.Options{Name: name, Reserve: reserve})
			return err
		},
		"fiber": func(n *cluster.Node, name string, reserve float64) error {
			_, err := fiberstore.New(n, fiberstore.Options{Name: name, Reserve: reserve})
			return err
		},
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		for _, n := range harness.StartNodes(t, 2, nil) { // each node has its own default
			for defaultName, open := range stores {
				if open(nil, "", 0) == nil || open(n, "", 2) == nil {
					t.Errorf("%s: a store opens without a node, or with a reserve of 2", defaultName)
				}
				check(t.T, open(n, "", 0)) // a call that has failed does not count
				if err := open(n, "", 0); err == nil || !strings.Contains(err.Error(), "Options.Name") {
					t.Errorf("%s: the second store without a name returns %v", defaultName, err)
				}
				check(t.T, open(n, defaultName+"-staff", 0))
				check(t.T, open(n, defaultName, 0)) // a reload
			}
			for range 2 {
				_, err := fiberstore.NewPlain(n, fiberstore.PlainOptions{})
				check(t.T, err)
			}
			if _, err := gorillastore.New(n, "", []byte("a key")); err == nil {
				t.Error("gorillastore has a default name")
			}
		}
	})
}
