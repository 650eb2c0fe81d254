//go:build long

package usersessions_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/ends"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/usersessions"
	"github.com/peercache/peercache/tests/tools/harness"
)

// partition is a site whose replica a is on one side, and b on the other. It reports through Simulation.Errorf, so that
// its stories can also find mutations.
type partition struct {
	site
	open kind
}

type mergeStory struct {
	nodes, fence int
	backups      int
	play         func(*partition)
}

func (x mergeStory) tell(t *testing.T, open kind, expectsErrors bool) (found []string) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet, s.ExpectsErrors = true, expectsErrors
		s.Change = func(c *cluster.Config) {
			harness.Backups(x.backups)(c)
			c.Fence = x.fence
			if x.fence == 0 { // both sides serve
				c.Patience = -1
			}
		}
		p := &partition{site{Simulation: s, t: t, ctx: context.Background(), nodes: s.Cluster(x.nodes)}, open}
		p.a, p.b = p.storeOn(p.nodes[0]), p.storeOn(p.nodes[x.nodes-1])
		s.Settled()
		x.play(p)
		found = s.Errors()
	})
	return found
}

func (p *partition) storeOn(n *harness.SimNode) store {
	at, err := p.open(n.Node)
	p.must(err)
	return at
}

// cut gives a's side half of the nodes, or one more.
func (p *partition) cut() {
	half := (len(p.nodes) + 1) / 2
	p.Net.Split(harness.HostsOf(p.nodes[:half]), harness.HostsOf(p.nodes[half:]), simnet.BlackHole)
	harness.WaitAgreed(p.t, harness.OnlyNodes(p.nodes[:half])...)
	time.Sleep(6 * time.Second) // the leases of the other side end
}

func (p *partition) heal() {
	p.Net.Heal()
	p.Settled()
}

// logins returns so many sessions that each side has some that the other lacks.
func (p *partition) logins(at store, user string) (tokens []string) {
	time.Sleep(time.Millisecond) // the order of two sides' calls is that of their clocks
	for range 60 {
		tokens = append(tokens, p.login(at, user))
	}
	time.Sleep(time.Millisecond)
	return tokens
}

// outOfReach moves a session to the front that a's side does not have.
func (p *partition) outOfReach(tokens []string) string {
	i := slices.IndexFunc(tokens, func(token string) bool { return p.begin(p.a, token).user == "" })
	tokens[0], tokens[i] = tokens[i], tokens[0]
	return tokens[0]
}

func (p *partition) finds(what, user string, tokens []string) {
	p.t.Helper()
	wrong := 0
	for _, token := range tokens {
		if p.begin(p.a, token).user != user || p.begin(p.b, token).user != user {
			wrong++
		}
	}
	if wrong > 0 {
		p.Errorf("%s: %d of %d do not have the user %q", what, wrong, len(tokens), user)
	}
}

// lasting opens a cache whose values do not expire, with a store that takes each value for its user.
func (p *partition) lasting(n *harness.SimNode) (*cluster.Cache[string], *usersessions.Store[string]) {
	c := harness.Patient(harness.Open(p.T, n.Node, "lasting", cluster.Options[string]{}), 0)
	s, err := usersessions.New(c, usersessions.Config[string]{UserOf: func(v string) (string, bool) { return v, true }})
	p.must(err)
	return c, s
}

const perUser = 40

func (p *partition) fill(c *cluster.Cache[string], user string, options ...cluster.SetOption) {
	for i := range perUser {
		p.must(c.Set(p.ctx, fmt.Sprint(user, i), user, options...))
	}
	time.Sleep(time.Millisecond)
}

func (p *partition) has(c *cluster.Cache[string], user string, want int) {
	p.t.Helper()
	found := 0
	for i := range perUser {
		if _, err := c.Get(p.ctx, fmt.Sprint(user, i)); err == nil {
			found++
		}
	}
	if found != want {
		p.Errorf("%s has %d values, want %d", user, found, want)
	}
}

func tagOf(user string) cluster.SetOption { return cluster.Tags("user:" + user) }

// storeStories are told with each store.
var storeStories = map[string]mergeStory{
	"the majority ends sessions": {nodes: 5, fence: 3, backups: 1, play: func(p *partition) {
		ada, bob := p.logins(p.a, "ada"), p.logins(p.a, "bob")
		for range 3 { // the minority alone has only a tenth of them
			ada = append(ada, p.logins(p.a, "ada")...)
		}
		p.cut()
		p.must(p.a.EndSessions(p.ctx, "ada"))
		p.heal()
		p.finds("ended", "", ada)
		p.finds("another user's", "bob", bob)
	}},
	"both halves end sessions": {nodes: 2, play: func(p *partition) {
		ada, bob, eve, joe, kim := p.logins(p.a, "ada"), p.logins(p.a, "bob"), p.logins(p.a, "eve"), p.logins(p.a, "joe"), p.logins(p.a, "kim")
		p.cut()
		p.must(p.b.EndSessions(p.ctx, "ada"))
		p.must(p.a.EndOtherSessions(p.ctx, "bob", p.outOfReach(bob)))
		p.must(p.a.EndSession(p.ctx, "eve", usersessions.ID(p.outOfReach(eve))))
		p.must(p.a.EndSessions(p.ctx, "joe"))
		p.must(p.a.EndOtherSessions(p.ctx, "joe", joe[slices.IndexFunc(joe, func(token string) bool { return p.begin(p.b, token).user != "" })]))
		time.Sleep(cluster.DefaultPatience)
		_, err := p.a.list(p.ctx, "kim", "")
		p.must(err)
		p.heal()
		p.finds("ended", "", slices.Concat(ada, bob[1:], eve[:1], joe))
		p.finds("spared", "bob", bob[:1])
		p.finds("beside the ended one", "eve", eve[1:])
		p.finds("only shown", "kim", kim)
	}},
	"the other side goes on saving an ended session": {nodes: 2, backups: 1, play: func(p *partition) {
		ada := p.logins(p.a, "ada")
		p.cut()
		p.must(p.a.EndOtherSessions(p.ctx, "ada", ada[0]))
		time.Sleep(time.Second)
		for _, token := range ada {
			p.save(p.begin(p.b, token), "ada", "book")
		}
		p.heal()
		p.finds("spared", "ada", ada[:1])
		p.finds("ended", "", ada[1:])
	}},
	"only the other side has the ended sessions": {nodes: 2, backups: 1, play: func(p *partition) {
		p.cut()
		before := p.logins(p.b, "ada")
		p.must(p.a.EndSessions(p.ctx, "ada"))
		after := p.logins(p.b, "ada")
		for _, cart := range []string{"book", "tea"} {
			time.Sleep(time.Second)
			for _, token := range slices.Concat(before, after) {
				p.save(p.begin(p.b, token), "ada", cart)
			}
		}
		p.heal()
		p.finds("before", "", before)
		p.finds("after", "ada", after)
	}},
	"logins before and after the end": {nodes: 2, backups: 1, play: func(p *partition) {
		p.cut()
		before := p.logins(p.b, "ada")
		slowRequest := p.begin(p.b, before[0])
		p.must(p.a.EndSessions(p.ctx, "ada"))
		after := slices.Concat(p.logins(p.a, "ada"), p.logins(p.b, "ada"))
		p.heal()
		_, _ = slowRequest.save("ada", "book") // only some stores report the refusal
		p.finds("before", "", before)
		p.finds("after", "ada", after)
	}},
}

var cacheStories = map[string]mergeStory{
	"the side that has ended them is replaced": {nodes: 2, play: func(p *partition) {
		c, _ := p.lasting(p.nodes[1])
		_, store := p.lasting(p.nodes[0])
		p.fill(c, "ada", tagOf("ada"))
		p.fill(c, "bob", tagOf("bob"))
		p.cut()
		p.must(store.EndOthers(p.ctx, "ada"))
		host := p.Host()
		p.Net.Split([]string{host.Name()}, harness.HostsOf(p.nodes[1:]), simnet.BlackHole)
		p.JoinOn(host, "heir")
		p.Leave(p.nodes[0])
		time.Sleep(15 * time.Minute)
		p.heal()
		p.has(c, "ada", 0)
		p.has(c, "bob", perUser)
	}},
	"the other side is too busy to drop this one": {nodes: 2, play: func(p *partition) {
		busy := p.nodes[1]
		c := harness.Open(p.T, busy.Node, "lasting", cluster.Options[string]{KeepDeleted: time.Minute})
		_, store := p.lasting(p.nodes[0])
		key := p.OwnedBy(busy, "lasting", 1)[0]
		p.must(c.Set(p.ctx, key, "ada", tagOf("ada")))
		time.Sleep(2 * time.Minute) // until nobody is sought
		p.Isolate(busy)
		for range 4 {
			busy.Freeze()
			time.Sleep(600 * time.Millisecond)
			busy.Thaw()
			time.Sleep(300 * time.Millisecond)
		}
		p.must(store.EndOthers(p.ctx, "ada"))
		time.Sleep(10 * time.Millisecond)
		p.must(c.Set(p.ctx, key, "ada", tagOf("ada")))
		if len(busy.Members()) != 2 {
			p.Errorf("the busy node has dropped the other before its save")
		}
		p.Net.Heal()
		for range 300 { // until the merge has deleted it
			_ = c.Set(p.ctx, key, "ada", tagOf("ada"), cluster.IfPresent())
			time.Sleep(10 * time.Millisecond)
		}
		p.Settled()
		if _, err := c.Get(p.ctx, key); err == nil {
			p.Errorf("the ended session is back")
		}
	}},
	"a client whose clock is ahead ends them": {nodes: 2, play: func(p *partition) {
		c, _ := p.lasting(p.nodes[0])
		p.fill(c, "ada", tagOf("ada"))
		p.cut()
		host := p.Host()
		p.Net.Split([]string{host.Name()}, harness.HostsOf(p.nodes[1:]), simnet.BlackHole)
		client := p.StartOn(host, "client", p.Addrs()[:1], func(c *cluster.Config) {
			c.Client, c.Bind, c.Peer, c.Advertise, c.Backups = true, "", "", "", 0
		})
		defer client.Close()
		_, store := p.lasting(client)
		<-harness.Joined(client.Node)
		harness.Drift(host, client.Node, time.Minute)
		p.must(store.EndOthers(p.ctx, "ada"))
		p.must(store.EndOthers(p.ctx, "bob"))
		p.fill(c, "bob", tagOf("bob"))
		p.heal()
		p.has(c, "ada", 0)
		p.has(c, "bob", perUser)
	}},
	"the sessions have no tags yet": {nodes: 2, play: func(p *partition) {
		c, store := p.lasting(p.nodes[0])
		p.fill(c, "ada")
		p.Fill(50)
		p.cut()
		p.must(store.EndOthers(p.ctx, "ada"))
		p.heal()
		p.has(c, "ada", 0)
		p.NoneLost(50)
	}},
	"the other side adds the tags": {nodes: 2, play: func(p *partition) {
		c, here := p.lasting(p.nodes[0])
		_, there := p.lasting(p.nodes[1])
		p.fill(c, "ada")
		p.cut()
		p.must(here.EndOthers(p.ctx, "ada"))
		time.Sleep(time.Second)
		p.must(there.EndOthers(p.ctx, "bob"))
		p.heal()
		p.has(c, "ada", 0)
	}},
	"a replica is paused": {nodes: 3, play: func(p *partition) {
		c, store := p.lasting(p.nodes[0])
		p.fill(c, "ada", tagOf("ada"))
		p.fill(c, "bob", tagOf("bob"))
		p.nodes[2].Freeze()
		time.Sleep(20 * time.Second)
		p.must(store.EndOthers(p.ctx, "ada"))
		p.nodes[2].Thaw()
		p.Settled()
		p.has(c, "ada", 0)
		p.has(c, "bob", perUser)
	}},
	"a listing ends nothing": {nodes: 2, play: func(p *partition) {
		c, _ := p.lasting(p.nodes[0])
		p.fill(c, "ada", tagOf("ada"))
		p.cut()
		time.Sleep(cluster.DefaultPatience)
		_, err := harness.KeysWithTag(p.ctx, c, "user:ada")
		p.must(err)
		p.heal()
		p.has(c, "ada", perUser)
	}},
	"overwrites expire": {nodes: 2, play: func(p *partition) {
		c, _ := p.lasting(p.nodes[0])
		p.fill(c, "ada")
		p.fill(c, "bob") // each cache has its own floor
		p.Fill(1000)
		time.Sleep(2 * time.Minute) // until nobody is sought
		p.cut()
		for range 2 { // the second value replaces a tombstone
			p.fill(c, "ada", cluster.TTL(time.Second))
			time.Sleep(6 * time.Minute)
		}
		p.heal()
		p.has(c, "ada", 0)
		p.has(c, "bob", perUser)
		p.NoneLost(1000)
	}},
	"the records overflow": {nodes: 2, play: func(p *partition) {
		here, store := p.lasting(p.nodes[0])
		there, _ := p.lasting(p.nodes[1])
		p.fill(here, "ada", tagOf("ada"))
		p.cut()
		p.fill(here, "bob", tagOf("bob"))
		p.must(store.EndOthers(p.ctx, "ada"))
		parts := node.Of(p.nodes[0].Node)
		for tag := range uint64(ends.Room) { // as if it had ended the sessions of so many users, whose listings would take long
			version, _ := parts.Clock.Next(0)
			parts.Ends.Note(ends.Record{Scope: ends.Scope{Tag: tag}, Version: version})
		}
		p.must(store.EndOthers(p.ctx, "eve"))
		time.Sleep(time.Second)
		p.fill(there, "eve", tagOf("eve"))
		p.heal()
		p.has(here, "ada", 0)
		p.has(here, "bob", perUser)
		p.has(here, "eve", perUser)
	}},
}

func TestSimMerge(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(storeStories)) {
		for kind, open := range kinds {
			t.Run(name+"/"+kind, func(t *testing.T) { storeStories[name].tell(t, open, false) })
		}
	}
	for _, name := range slices.Sorted(maps.Keys(cacheStories)) {
		t.Run(name, func(t *testing.T) { cacheStories[name].tell(t, openSession, false) })
	}
}
