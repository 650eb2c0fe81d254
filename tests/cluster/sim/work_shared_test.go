package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// shared makes the plain and the conditional calls of shared caches. checkHistory judges them.
type shared struct {
	apps[*sharedApp]
	w       *world
	old     oldValues
	expired []entry // only the one caller of outlive adds to it
}

type sharedApp struct {
	mixed   *cluster.Cache[[]byte] // gets all calls, with tags and clears
	patient *cluster.Cache[[]byte] // the same, and all its calls wait for a failover
	steady  *cluster.Cache[[]byte] // is never cleared, so its values outlive faults
}

const (
	writeTimeout = 8 * time.Second
	steadyKeys   = 12
	// clocksDiffer is more than two right clocks differ by.
	clocksDiffer = 10 * time.Millisecond
)

func newShared(w *world) workload { return &shared{w: w} }

func (x *shared) open(p *process) {
	x.old.open(p)
	x.put(p, &sharedApp{
		mixed:   openBytes(p, "mixed", cluster.Options[[]byte]{}),
		patient: harness.Patient(openBytes(p, "patient", cluster.Options[[]byte]{}), writeTimeout),
		steady:  openBytes(p, "steady", cluster.Options[[]byte]{}),
	})
}

func (x *shared) callers() []caller {
	const pause = 100 * time.Millisecond
	return []caller{
		{3, pause, x.mix},
		{2, pause, x.insist},
		{3, pause, x.writeSteady},
		{1, pause, x.readSteady},
		{1, pause, x.outlive},
		{1, pause, x.old.turnOver},
	}
}

// hasNode also admits a process that joins, unless its clock is ahead: Start returns only when a node has adopted the members' time.
func hasNode(p *process) bool {
	return p.runs() && !p.frozen && !p.isShunned && (p.state != joining || p.host.jumped <= 0)
}

func (x *shared) mix(s *story) {
	p := s.pickAmong(hasNode)
	c := s.logged(p, "mixed", harness.RequestTimeout)
	defer c.cancel()
	fenced := p.parts.Authority.FencedOff()
	s.log.RandomCall(c.ctx, p.Name(), x.on(p).mixed, s.key(), s.id, s.r, func(key string, d harness.CallRecord, err error) {
		if fenced && d.After == nil && p.parts.Authority.FencedOff() && !errors.Is(err, cluster.ErrClosed) {
			refused := errors.Is(err, cluster.ErrUnavailable) && s.now() == d.Call
			s.claim("a node without a quorum refuses at once", timely, refused, "a %v returns %v", d.Kind, err)
		}
		c.end(key, d, err)
	})
}

func (x *shared) insist(s *story) {
	p, key := s.pick(), s.key()
	c := s.logged(p, "patient", writeTimeout)
	defer c.cancel()
	if s.oneIn(3) {
		d := c.record(harness.CallSet)
		c.end(key, d, harness.SetEitherWay(c.ctx, x.on(p).patient, key, d.Value))
		s.readBack(s.witnesses(), func(s *story, p *process) { s.glance(p, x.on(p).patient, key) })
		return
	}
	s.log.RandomCall(c.ctx, p.Name(), x.on(p).patient, key, s.id, s.r, c.end)
}

const (
	longestTTL = 8 * time.Second
	// expiresWithin is how much later than its original the copy of an entry may expire, on healthy links.
	expiresWithin = 500 * time.Millisecond

	expires = "no value is served after its end"
)

// outlive reads a value everywhere during its time to live, and after it.
func (x *shared) outlive(s *story) {
	ctx, key := context.Background(), "mortal"+s.log.Next()
	ttl := harness.Between(s.r, 500*time.Millisecond, longestTTL)
	if s.failed("a Set", x.on(s.pick()).steady.Set(ctx, key, []byte(key), cluster.TTL(ttl))) {
		return
	}
	set, ends := s.begun, s.now()+ttl+expiresWithin
	for _, at := range []time.Duration{set, set + ttl*2/3, ends} {
		time.Sleep(at - s.now())
		s.readBack(s.all(takesCalls), func(s *story, p *process) {
			_, err := x.on(p).steady.Get(ctx, key)
			if s.begun > ends {
				s.since(set, p).claim(expires, undelayed, err != nil, "%s had a TTL of %v", key, ttl)
			} else if s.now() < set+ttl-expiresWithin {
				s.since(set, p).claim(lost, intact|unevicted, !cluster.IsMiss(err), "%s has a TTL of %v", key, ttl)
			}
		})
	}
	x.expired = append(x.expired, entry{key, set})
}

func steadyKey(s *story) string {
	if s.oneIn(3) {
		return s.key()
	}
	return fmt.Sprint("steady", s.r.IntN(steadyKeys))
}

// writeSteady writes a key, which other processes read at once.
func (x *shared) writeSteady(s *story) {
	key := steadyKey(s)
	x.write(s, key)
	s.readBack(s.witnesses(), func(s *story, p *process) { s.glance(p, x.on(p).steady, key) })
}

func (x *shared) write(s *story, key string) {
	p := s.pick()
	c := s.logged(p, "steady", harness.RequestTimeout)
	defer c.cancel()
	if s.oneIn(4) {
		d := c.record(harness.CallDelete)
		c.end(key, d, x.on(p).steady.Delete(c.ctx, key))
		return
	}
	d := c.record(harness.CallSet)
	value := d.Value
	if s.with("padding") && s.oneIn(4) {
		value += ":" + strings.Repeat("x", s.r.IntN(30<<10))
	}
	c.end(key, d, x.on(p).steady.Set(c.ctx, key, []byte(value)))
}

func (x *shared) readSteady(s *story) {
	p, keys := s.pickAmong(hasNode), slices.Compact([]string{steadyKey(s), steadyKey(s)})
	c := s.logged(p, "steady", harness.RequestTimeout)
	defer c.cancel()
	d := c.record(harness.CallGet)
	values, err := x.on(p).steady.GetMany(c.ctx, keys)
	for _, key := range keys {
		d.Value = harness.Text(values[key], values[key] != nil)
		c.end(key, d, err)
	}
}

func (x *shared) revisit(s *story, p *process) {
	for i := range steadyKeys {
		s, key := s.fork().since(x.w.now(), p), fmt.Sprint("steady", i)
		x.w.tasks.Go(func() {
			for range 4 {
				s.glance(p, x.on(p).steady, key)
				s.sleep(time.Millisecond, 300*time.Millisecond)
				p.stall.Wait()
			}
		})
	}
}

func (x *shared) probe(p *process) error { return x.w.probeOwners(p, x.on(p).mixed) }

// check claims that all processes have the same values, and none that was overwritten.
func (x *shared) check(s *story) {
	x.old.check(s)
	for _, name := range []string{"mixed", "patient", "steady"} {
		claimOrder(s, name)
	}
	for _, e := range x.expired {
		s := s.since(e.begun)
		_, err := x.on(s.pick()).steady.Get(context.Background(), e.key)
		s.claim(expires, undelayed, err != nil, "%s is still there", e.key)
	}
	for _, name := range []string{"mixed", "steady"} {
		keys := s.keysOf(name)
		var first map[string][]byte
		for i, p := range s.running() {
			c := x.on(p).mixed
			if name == "steady" {
				c = x.on(p).steady
			}
			values, err := c.GetMany(context.Background(), keys)
			if s.failed("a GetMany", err) {
				return
			}
			if i == 0 {
				first = values
			}
			for _, key := range keys {
				if !slices.Equal(values[key], first[key]) {
					s.claim("all nodes answer the same", unevicted, false, "%v has %.9q for %s/%s, and another %.9q", p, values[key], name, key, first[key])
				}
				if name == "steady" && values[key] != nil {
					claimLastWrite(s, "steady/"+key, harness.Text(values[key], true))
				}
			}
		}
	}
}

func claimLastWrite(s *story, key, value string) {
	records := s.log.On(key)
	at := slices.IndexFunc(records, func(d harness.CallRecord) bool { return d.Kind == harness.CallSet && d.Value == value })
	if at < 0 || records[at].Pending {
		return // it may have taken effect at any time
	}
	for _, d := range records {
		if d.Kind != harness.CallGet && !d.Pending && d.Call > records[at].Ret+clocksDiffer {
			s.since(records[at].Call).claim(lastWins, merged, false, "%s has %s:\n%s", key, value, s.log.Tail(key, d.Ret, 12))
			return
		}
	}
}
