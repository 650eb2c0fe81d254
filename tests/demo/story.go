package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// processes start, stop and kill nodes. Tests have a fake one.
type processes interface {
	Start(ctx context.Context, name string, join []*fleet.Node) (*fleet.Node, error)
	Stop(ctx context.Context, n *fleet.Node) error
	Kill(n *fleet.Node)
	UseFolders(on bool)
	StopAll(ctx context.Context, nodes []*fleet.Node, apart time.Duration) error
	StartAll(ctx context.Context, ended []*fleet.Node) ([]*fleet.Node, error)
}

// story plays its steps on three nodes, and fails at the first wrong answer.
type story struct {
	s        *screen
	p        processes
	c        *fleet.Client
	sessions []shopSession
	keys     int
	nodes    []*fleet.Node // that run now
	ttl      time.Duration // of the entry that expires
	more     []step        // played last, without the nodes

	calls int    // with the right answer
	when  string // what errors start with
}

type step struct {
	title string
	play  func(context.Context)
}

func newStory(s *screen, p processes, sessions []shopSession, keys int) *story {
	return &story{s: s, p: p, c: fleet.NewClient(), sessions: sessions, keys: keys, ttl: time.Second}
}

const (
	sessionCache = "vendure-session-cache"
	sessionsPath = "/v1/sessions"
	demoPath     = "/v1/caches/demo/"
)

func (st *story) play(ctx context.Context) error {
	return fleet.Run(func() { st.tell(ctx) })
}

// must ends the story with an error, unless that is nil.
func (st *story) must(err error) {
	if err != nil {
		fleet.Must(fmt.Errorf("%s%w", st.when, err))
	}
}

func (st *story) tell(ctx context.Context) {
	begin := time.Now()
	if len(st.sessions) < 3 {
		st.must(fmt.Errorf("the story needs at least 3 sessions, and has %d", len(st.sessions)))
	}
	steps := []step{
		{"Start three nodes", st.start},
		{fmt.Sprintf("Write %d sessions of a shop through n1", len(st.sessions)), st.write},
		{"Read them through n2 and n3", st.readAll},
		{"Log out on n3: the session is gone on all nodes at once", st.logout},
		{"A slow request, begun before the logout, tries to bring the session back", st.bringBack},
		{"Change a session on n2: all nodes have the change at once", st.overwrite},
		{fmt.Sprintf("Let an entry expire after %v", st.ttl), st.expire},
		{"Delete all sessions through n2", st.clear},
		{"One node joins and another leaves, while clients read and write", st.joinAndLeave},
		{"A node crashes, while clients read and write", st.crash},
		{"All nodes restart in turn, while clients read and write", st.restartAll},
		{"All nodes stop at once, as in a reboot: their data folders keep the sessions", st.reboot},
		{"Stop the nodes", st.stop},
	}
	for _, step := range append(steps, st.more...) {
		st.s.step(step.title)
		st.when = ""
		step.play(ctx)
	}
	if late := st.c.Late(); late > 0 {
		st.s.text("")
		st.s.text(fmt.Sprintf("Answers that took longer than %v: %s. A busy machine does that.", fleet.LateAfter, number(late)))
	}
	st.s.passed(fmt.Sprintf("OK: %s calls in %s. No answer was stale, and nothing was lost.", number(st.calls), duration(time.Since(begin))))
}

// start starts the three nodes.
func (st *story) start(ctx context.Context) {
	for _, name := range []string{"n1", "n2", "n3"} {
		begin := time.Now()
		n, err := st.p.Start(ctx, name, st.nodes)
		st.must(err)
		st.nodes = append(st.nodes, n)
		st.s.line(name, n.URL, "ready", time.Since(begin))
	}
	begin := time.Now()
	st.c.AwaitReady(ctx, st.nodes)
	st.s.line("", "wait for the cluster", "each node sees the other two", time.Since(begin))
}

func (st *story) write(ctx context.Context) {
	begin := time.Now()
	for _, s := range st.sessions {
		st.put(ctx, st.nodes[0], sessionsPath, s.doc)
	}
	st.s.line(st.nodes[0].Name, fmt.Sprintf("write %d sessions", len(st.sessions)), "stored, each on the node that owns it", time.Since(begin))
}

// backsUp reports whether a node is the backup of a session. It answers if the owner is slow, and lends no copy.
func (st *story) backsUp(ctx context.Context, name, token string) bool {
	backups, err := st.c.Backups(ctx, st.nodes[0], sessionCache, token)
	st.must(err)
	return slices.Contains(backups, name)
}

// readAll reads every session twice. The first time, most come from their owners. The
// second time, the node has its own copies.
func (st *story) readAll(ctx context.Context) {
	owners := make(map[string]string)
	for _, s := range st.sessions {
		owner, err := st.c.Owner(ctx, st.nodes[0], sessionCache, s.token)
		st.must(err)
		owners[s.token] = owner
	}
	for _, n := range st.nodes[1:] {
		lent := make(map[string]bool) // by token
		for _, again := range []bool{false, true} {
			begin := time.Now()
			remote := 0
			for _, s := range st.sessions {
				want := "peer " + owners[s.token]
				switch {
				case owners[s.token] == n.Name:
					want = "owned"
				case lent[s.token]:
					want = "near"
				}
				r := st.find(ctx, n, s)
				peer, asked := strings.CutPrefix(r.From, "peer ")
				if asked {
					remote++
					lent[s.token] = r.From == want
				}
				if r.From != want && r.From != "backup" && !(asked && strings.HasPrefix(want, "peer ") && st.backsUp(ctx, peer, s.token)) {
					st.must(fmt.Errorf("%s: the session of %s came from %q, want %q", n.Name, s.user, r.From, want))
				}
			}
			took := time.Since(begin)
			if again && remote > 0 { // their owners were slow the first time
				st.s.line(n.Name, "read them again", fmt.Sprintf("all but %d from its own memory: it has copies", remote), took)
			} else if again {
				st.s.line(n.Name, "read them again", "all from its own memory: it has copies", took)
			} else {
				st.s.line(n.Name, fmt.Sprintf("read %d sessions", len(st.sessions)),
					fmt.Sprintf("%d from its memory, %d from their owners", len(st.sessions)-remote, remote), took)
			}
		}
	}
}

// stop stops all nodes, the last first.
func (st *story) stop(ctx context.Context) {
	for _, n := range slices.Backward(st.nodes) {
		st.leave(ctx, n, "done")
	}
}

// leave stops a node as a deployment does, and prints the answer.
func (st *story) leave(ctx context.Context, n *fleet.Node, answer string) {
	begin := time.Now()
	st.must(st.p.Stop(ctx, n))
	st.s.line(n.Name, "stops ("+fleet.StopsBy+")", answer, time.Since(begin))
}
