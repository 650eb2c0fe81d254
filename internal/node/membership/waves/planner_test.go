//go:build long

package waves

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// cluster has the active members a and b. Each other letter is a joiner.
type cluster struct {
	Planner
	table  protocol.Table
	now    time.Duration
	movers []Step
}

func newCluster(movers string) *cluster {
	members := []protocol.Member{'a', 'b'}
	c := &cluster{table: protocol.Table{Members: members, Active: members, Reach: members}}
	for _, id := range movers {
		c.add(protocol.Member(id), string(id))
	}
	return c
}

func (c *cluster) add(id protocol.Member, name string) {
	step := Step{ID: id, To: roster.Leaving, Name: name}
	if id > 'b' {
		step.To = roster.Active
		c.table.Reach = append(c.table.Reach, id)
	}
	c.movers = append(c.movers, step)
}

// run returns the first wave that goes within a minute. The nodes in late never finish what op asks for.
func (c *cluster) run(op Op, late string) []Step {
	for ; c.now < time.Minute; c.now += 100 * time.Millisecond {
		for _, s := range c.movers {
			c.Enlist(c.now, s)
		}
		order, _ := c.Next(c.now, &c.table)
		yes := make(map[protocol.Member]bool)
		for _, id := range c.table.Reach {
			yes[id] = order.Op != op || !strings.ContainsRune(late, rune(id))
		}
		if c.Report(c.now, &c.table, order, yes) {
			return order.Steps
		}
	}
	return nil
}

func TestWhoGoesWhen(t *testing.T) {
	for name, c := range map[string]struct {
		movers string
		op     Op
		late   string
		want   string
	}{
		"a lone node":                        {"x", Copy, "", "x 100ms"},
		"several wait for more":              {"axy", Copy, "", "axy 500ms"},
		"all leave":                          {"ab", Copy, "", "ab 0s"},
		"a slow joiner is left behind":       {"axy", Copy, "x", "ay 5.5s"},
		"a slow member holds only leavers":   {"ax", Copy, "b", "x 10.5s"},
		"the last members wait for a joiner": {"abx", Copy, "x", " 1m0s"},
		"takes that never end":               {"x", Gather, "a", "x 10s"},
	} {
		cluster := newCluster(c.movers)
		var names strings.Builder
		for _, s := range cluster.run(c.op, c.late) {
			names.WriteString(s.Name)
		}
		if got := names.String() + " " + cluster.now.String(); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestWaveIsLimitedAndHasEachNameOnce(t *testing.T) {
	c := newCluster("")
	for i := range 4 * maxJoiners {
		c.add(protocol.Member(1000+i), fmt.Sprint(i/2))
	}
	steps := c.run(Copy, "")
	if len(steps) != joinersAmongMany || steps[0].Name == steps[1].Name {
		t.Errorf("the wave is %v", steps)
	}
}

func TestLeaverWithLittleTimeEndsTheGathering(t *testing.T) {
	c := newCluster("ax")
	c.movers[0].Within = time.Second
	if steps := c.run(Gather, "b"); len(steps) != 2 || c.now != time.Second {
		t.Errorf("%v go after %v", steps, c.now)
	}
}

func TestOnlySeveralNodesWaitForAJoinerToEnlist(t *testing.T) {
	for movers, want := range map[string]time.Duration{"a": 100 * time.Millisecond, "ax": gatherFor} {
		c := newCluster(movers)
		c.table.Reach = append(c.table.Reach, 'z')
		if steps := c.run(Copy, ""); len(steps) != len(movers) || c.now != want {
			t.Errorf("%s: %v go after %v, want %v", movers, steps, c.now, want)
		}
	}
}

func TestSilentNodeIsForgotten(t *testing.T) {
	c := newCluster("x")
	c.Enlist(0, c.movers[0])
	if _, more := c.Next(enlistedFor, &c.table); more {
		t.Error("the leader goes on")
	}
}

func TestOrderEncoding(t *testing.T) {
	want := Order{Op: Copy, Table: 7, Steps: []Step{{ID: 1, To: roster.Active, Name: "x", Zone: "z", Backups: 2}}}
	b := want.Append(nil)
	if got, err := DecodeOrder(b); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	for n := range b {
		if _, err := DecodeOrder(b[:n]); err == nil {
			t.Errorf("the first %d bytes pass", n)
		}
	}
}
