package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/tests/chaos/call"
	"github.com/peercache/peercache/tests/tools/fleet"
)

const (
	firstSessions   = 210
	changingValues  = 200
	untouchedValues = 200
	// recentChanges is how many of the latest changes are read more often than other entries.
	recentChanges = 16
	// notedMistakes is how many mistakes of a trial are described.
	notedMistakes = 6
)

var sessionStores = []call.Store{call.SCS, call.Gorilla, call.Vendure}

// subject is a session, or a plain value if it has no store.
type subject struct {
	store   call.Store
	name    string // of the value, or of the session's user
	key     string // of a session: its cookie
	history history
}

func (s *subject) call(op call.Op, text string) call.Call {
	return call.Call{Op: op, Store: s.store, Cache: "values", Key: s.key, Value: call.Value{Text: text}}
}

// textOf returns the text that a read has found, or "" after a miss.
func (s *subject) textOf(r call.Result) string {
	var v call.Value
	if s.store == "" && json.Unmarshal(r.Found, &v) == nil {
		return v.Text
	}
	return string(r.Found)
}

// visitors is the workload for replicas that are slow. They log in and out, change values and read both.
// Unlike those of ledgers, their calls may overlap and fail.
type visitors struct {
	c *fleet.Client

	mu       sync.Mutex // guards the fields below, and all histories
	rng      *rand.Rand
	values   []*subject // the first changingValues are changed
	sessions []*subject
	changed  []*subject // in the order of their confirmed writes
	texts    int        // made up so far
	seen     fleet.Results
	longest  time.Duration

	lastTrouble      time.Time // when the latest call returned that failed or was late
	lastTroubleCause string
}

// fill stores the first values and sessions. It ends the script if a call fails.
func (v *visitors) fill(ctx context.Context, nodes []*fleet.Node) {
	for i := range changingValues + untouchedValues {
		name := fmt.Sprint("value-", i)
		v.values = append(v.values, &subject{name: name, key: name})
		fleet.Must(v.write(ctx, nodes[i%len(nodes)], v.values[i], call.Set, "first"))
	}
	for i := range firstSessions {
		fleet.Must(v.logIn(ctx, nodes[v.rng.IntN(len(nodes))], sessionStores[i%len(sessionStores)], fmt.Sprint("user-", i)))
	}
}

// visit makes one random call. Its error is counted.
func (v *visitors) visit(ctx context.Context, n *fleet.Node) {
	v.mu.Lock()
	v.texts++
	text := fmt.Sprint("text-", v.texts)
	dice := v.rng.IntN(100)
	changing := v.values[v.rng.IntN(changingValues)]
	value := v.values[v.rng.IntN(len(v.values))]
	session := v.sessions[v.rng.IntN(len(v.sessions))]
	recent := v.changed[len(v.changed)-1-v.rng.IntN(recentChanges)]
	v.mu.Unlock()
	switch {
	case dice < 15:
		_ = v.write(ctx, n, changing, call.Set, text)
	case dice < 18:
		_ = v.write(ctx, n, changing, call.Delete, "")
	case dice < 22:
		_ = v.write(ctx, n, session, call.Delete, "")
	case dice < 26:
		_ = v.logIn(ctx, n, session.store, text)
	case dice < 55:
		v.read(ctx, n, session)
	case dice < 70:
		v.read(ctx, n, value)
	default:
		v.read(ctx, n, recent)
	}
}

// logIn begins a session, whose text is the name of its user.
func (v *visitors) logIn(ctx context.Context, n *fleet.Node, store call.Store, user string) error {
	return v.write(ctx, n, &subject{store: store, name: user}, call.Set, user)
}

// write makes a call after which the subject has that text.
func (v *visitors) write(ctx context.Context, n *fleet.Node, s *subject, op call.Op, text string) error {
	w := &write{text: text, began: time.Now()}
	v.mu.Lock()
	s.history = append(s.history, w)
	v.mu.Unlock()
	c := s.call(op, text)
	if op == call.EndSessions {
		c.Key = s.name
	}
	r, err := v.send(ctx, n, c)
	if err != nil {
		return err
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	if s.store != "" && op == call.Delete && r.Found == nil { // the request has found no session to end
		others := slices.DeleteFunc(slices.Clone(s.history), func(other *write) bool { return other == w })
		v.count(n, s, others.judge("", w.began))
		return nil
	}
	w.confirmed = time.Now()
	if s.key == "" {
		s.key = r.Cookie
		v.sessions = append(v.sessions, s)
	}
	v.changed = append(v.changed, s)
	return nil
}

func (v *visitors) read(ctx context.Context, n *fleet.Node, s *subject) {
	began := time.Now()
	r, err := v.send(ctx, n, s.call(call.Read, ""))
	if err != nil {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.count(n, s, s.history.judge(s.textOf(r), began))
}

// send makes a call, and notes if it has failed or was late.
func (v *visitors) send(ctx context.Context, n *fleet.Node, c call.Call) (r call.Result, err error) {
	began := time.Now()
	results, err := post(ctx, v.c, n, c)
	took := time.Since(began)
	if err == nil {
		r = results[0]
		err = errorOf(r)
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	v.seen.Calls++
	v.longest = max(v.longest, took)
	if err != nil {
		v.seen.Failed++
	}
	if err != nil || took > fleet.LateAfter {
		v.lastTrouble = time.Now()
		v.lastTroubleCause = fmt.Sprintf("%s %s at %s took %v, error %v", c.Store, c.Op, n.Name, took.Round(time.Millisecond), err)
	}
	return r, err
}

func errorOf(r call.Result) error {
	switch {
	case r.Refused:
		return errors.New("refused as deleted")
	case r.Err != "":
		return errors.New(r.Err)
	}
	return nil
}

// count counts the verdict on a read. The caller holds mu.
func (v *visitors) count(n *fleet.Node, s *subject, verdict error) {
	switch {
	case verdict == nil:
		return
	case errors.Is(verdict, errLost):
		v.seen.Lost++
	default:
		v.seen.Wrong++
	}
	if len(v.seen.Notes) < notedMistakes {
		v.seen.Notes = append(v.seen.Notes, fmt.Sprintf("%s %s: %s %s: %v", time.Now().Format(clockTime), n.Name, s.store, s.name, verdict))
	}
}

// audit reads all subjects on every node, and returns how many are lost or wrong on some node. No other
// call runs. It ends the script if a read fails.
func (v *visitors) audit(ctx context.Context, nodes []*fleet.Node) (lost, wrong int) {
	verdicts := make(map[*subject]error)
	for _, n := range nodes {
		for part := range slices.Chunk(slices.Concat(v.values, v.sessions), 100) {
			var calls []call.Call
			for _, s := range part {
				calls = append(calls, s.call(call.Read, ""))
			}
			results, err := post(ctx, v.c, n, calls...)
			fleet.Must(err)
			for i, s := range part {
				fleet.Must(errorOf(results[i]))
				verdict := s.history.judge(s.textOf(results[i]), time.Now())
				verdicts[s] = errors.Join(verdicts[s], verdict)
				v.mu.Lock()
				v.seen.Calls++
				v.count(n, s, verdict)
				v.mu.Unlock()
			}
		}
	}
	for _, verdict := range verdicts {
		if errors.Is(verdict, errWrong) {
			wrong++
		} else if verdict != nil {
			lost++
		}
	}
	return lost, wrong
}

// latest returns the subjects that were changed last.
func (v *visitors) latest() []*subject {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.changed[len(v.changed)-recentChanges:])
}

func (v *visitors) results() (fleet.Results, time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.seen, v.longest
}
