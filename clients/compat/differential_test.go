package compat

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of the differential test")
	seeds     = flag.Uint64("seeds", 10, "how many seeds the differential test tries in each protocol")
)

const stepsPerSeed = 400

// TestDifferential sends the same random commands to two nodes and to Redis, and compares the replies.
func TestDifferential(t *testing.T) {
	t.Parallel()
	for _, protocol := range []int{2, 3} {
		t.Run(fmt.Sprint("RESP", protocol), func(t *testing.T) {
			t.Parallel()
			d := differential{startRedis(t), startPair(t), protocol}
			for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
				steps := generate(seed, protocol, stepsPerSeed)
				if done, err := d.play(steps); err != nil {
					steps, err = d.shrink(steps[:done], err)
					t.Fatalf("repeat with: go test -run %s -seed %d -seeds 1\n%s%v", t.Name(), seed, transcript(steps), err)
				}
			}
		})
	}
}

type differential struct {
	redis    string
	nodes    pair
	protocol int
}

// mismatch is a difference between two replies. Any other error is a failure of a connection.
type mismatch struct {
	command      command
	ours, theirs reply
}

func (m mismatch) Error() string {
	return fmt.Sprintf("the replies to %v differ\npeercache: %v\nRedis:     %v", m.command, m.ours, m.theirs)
}

// play runs the steps on empty servers, up to the first error. It returns how many steps it began.
func (d differential) play(steps []step) (int, error) {
	var conns [4]*conn
	for i, addr := range []string{d.nodes.a, d.nodes.b, d.redis, d.redis} {
		c, err := dial(addr, d.protocol)
		if err != nil {
			return 0, err
		}
		defer c.Close()
		conns[i] = c
	}
	start := time.Now()
	for i, s := range append([]step{{commands: []command{newCommand("FLUSHALL")}}}, steps...) {
		ours, err := s.run(conns[:2])
		if err != nil {
			return i, fmt.Errorf("peercache: %w", err)
		}
		theirs, err := s.run(conns[2:])
		if err != nil {
			return i, fmt.Errorf("redis-server: %w", err)
		}
		c := comparison{slack: 2*time.Since(start) + 100*time.Millisecond}
		for j, cmd := range s.commands {
			if !c.same(cmd, ours[j], theirs[j]) {
				return i, mismatch{cmd, ours[j], theirs[j]}
			}
		}
	}
	return len(steps), nil
}

// run returns one reply for each command.
func (s step) run(conns []*conn) (replies []reply, err error) {
	if s.walk {
		return walk(conns, s)
	}
	if s.pipeline {
		return conns[s.node].send(s.commands...)
	}
	for _, c := range s.commands {
		r, err := conns[s.node].send(c)
		if err != nil {
			return nil, err
		}
		replies = append(replies, r...)
	}
	return replies, nil
}

// walk runs a SELECT on both connections, and then a scan with its pages from both in turn. It joins
// the pages into one reply. A scan may return an entry twice.
func walk(conns []*conn, s step) ([]reply, error) {
	selected, err := step{node: 1 - s.node, commands: s.commands[:1]}.run(conns)
	if err == nil {
		selected, err = step{node: s.node, commands: s.commands[:1]}.run(conns)
	}
	if err != nil {
		return nil, err
	}
	scan := newCommand(slices.Clone(s.commands[1].args)...)
	cursor, seen, found := slices.Index(scan.args, "0"), map[string]bool{}, []reply{}
	for page := range 10_000 {
		r, err := conns[(s.node+page)%2].send(scan)
		if err != nil || len(r[0].items) != 2 {
			return append(selected, r...), err
		}
		for entry := range slices.Chunk(r[0].items[1].items, entryWidth(scan)) {
			if id := fmt.Sprint(entry); !seen[id] {
				seen[id], found = true, append(found, entry...)
			}
		}
		if scan.args[cursor] = r[0].items[0].text; scan.args[cursor] == "0" {
			r[0].items[1].items = found
			return append(selected, r...), nil
		}
	}
	return nil, errors.New("the scan does not end")
}

// shrink removes the steps that a mismatch does not need.
func (d differential) shrink(steps []step, err error) ([]step, error) {
	deadline := time.Now().Add(patience)
	for size := len(steps) / 2; size > 0 && errors.As(err, new(mismatch)); size /= 2 {
		for at := 0; at+size < len(steps) && time.Now().Before(deadline); {
			fewer := slices.Concat(steps[:at], steps[at+size:])
			if done, still := d.play(fewer); errors.As(still, new(mismatch)) {
				steps, err = fewer[:done], still
			} else {
				at += size
			}
		}
	}
	return steps, err
}

// transcript has a line for each write to a connection.
func transcript(steps []step) string {
	var b strings.Builder
	for _, s := range steps {
		for i, c := range s.commands {
			if i > 0 && s.pipeline {
				fmt.Fprintf(&b, " ; %v", c)
			} else {
				fmt.Fprintf(&b, "\n%c> %v", 'a'+s.node, c)
			}
		}
	}
	return b.String() + "\n\n"
}
