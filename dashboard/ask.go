package dashboard

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
)

const (
	askFor    = 700 * time.Millisecond
	askAtOnce = 32
)

// answerer answers the dashboard of another node, or of this one. Questions and answers are JSON.
type answerer func(ctx context.Context, question string) ([]byte, error)

// handle lets f answer a kind of question.
func handle[Q, A any](d *dashboard, kind string, f func(context.Context, Q) (A, error)) {
	d.own[kind] = func(ctx context.Context, question string) ([]byte, error) {
		var q Q
		if err := json.Unmarshal([]byte(question), &q); err != nil {
			return nil, fmt.Errorf("dashboard: a question of the kind %s is not as expected: %w", kind, err)
		}
		a, err := f(ctx, q)
		if err != nil {
			return nil, err
		}
		return json.Marshal(a)
	}
	node.Of(d.node).Asks.Handle("peercache/dashboard/"+kind, d.own[kind])
}

// ask asks a member, which may be this node.
func ask[A any](ctx context.Context, d *dashboard, member, kind string, question any) (a A, err error) {
	q, err := json.Marshal(question)
	if err != nil {
		return a, err
	}
	var b []byte
	if member == d.node.Name() {
		b, err = d.own[kind](ctx, string(q))
	} else {
		b, err = node.Of(d.node).Asks.Ask(ctx, member, "peercache/dashboard/"+kind, string(q))
	}
	if err == nil {
		err = json.Unmarshal(b, &a)
	}
	return a, err
}

// askAll asks all members that can answer, each for askFor, and calls heard with every answer or
// error. This node is one of them.
func askAll[A any](ctx context.Context, d *dashboard, kind string, question func(member string) any, heard func(member string, a A, err error)) {
	members := slices.DeleteFunc(d.node.Members(), func(m cluster.Member) bool { return !reports(&m) })
	tasks.EachIndex(len(members), askAtOnce, func(i int) {
		ctx, cancel := context.WithTimeout(ctx, askFor)
		defer cancel()
		name := members[i].Name
		a, err := ask[A](ctx, d, name, kind, question(name))
		heard(name, a, err)
	})
}

// reports tells whether a member can be asked.
func reports(m *cluster.Member) bool { return m.State == "alive" || m.State == "leaving" }
