package ratelimit

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Owners and callers take turns on one log, so both must make the same of it.
func TestOwnerAdmitsLikeTheCaller(t *testing.T) {
	const per = time.Minute
	for _, limit := range []int{1, 5, 17, 1000} {
		r := rand.New(rand.NewPCG(4, uint64(limit)))
		var e cluster.Entry[[]byte]
		now, gap := time.Now(), pace(r, limit, per)
		for range 3000 {
			now = now.Add(gap())
			var before protocol.Draft
			if e.Expires.After(now) {
				before = protocol.Draft{Value: e.Value, Found: true, TTL: e.Expires.Sub(now)}
			} else {
				e = cluster.Entry[[]byte]{}
			}
			d := demand{calls: min(1+r.IntN(10)/9*r.IntN(20), limit), limit: limit, per: per}
			after, ok := admitAsOwner(d.editArgs()[1:], before)
			got, err := decodeVerdict(after.Reply, now)
			got.changed = after.Changed
			want, _ := d.admit(&e, now)
			if !ok || err != nil || got != want || !bytes.Equal(after.Value, e.Value) || after.TTL != e.Expires.Sub(now) {
				t.Fatalf("%+v: the owner has %+v and %+v (%v, %v), the caller %+v and %+v", d, got, after, ok, err, want, e)
			}
		}
	}
}

func TestSimCallIsOneRequest(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		owner := s.Cluster(1)[0]
		l := open(s.T, s.StartClient("client", s.Addrs()).Node, Options{Limit: 2, Per: time.Hour})
		expect := func(key string, wantReads uint64) {
			before := l.store.entries.Stats()
			for _, want := range []bool{true, true, false} {
				if r, err := l.AllowN(s.T.Context(), key, 1); r.Allowed != want || err != nil {
					s.T.Errorf("%s gets %+v, %v", key, r, err)
				}
			}
			if after := l.store.entries.Stats(); after.HitsPeer+after.Misses-before.HitsPeer-before.Misses != wantReads || after.FailedWrites != 0 {
				s.T.Errorf("%s: want %d reads and no failure, have %+v after %+v", key, wantReads, after, before)
			}
		}
		expect("at an owner without a limiter", 2)
		Serve(owner.Node)
		expect("after Serve", 0)
	})
}

// Both the arguments and the log come from peers.
func FuzzAdmitAsOwner(f *testing.F) {
	for _, d := range []demand{{calls: 1, limit: 1, per: minPer}, {calls: 7, limit: 1000, per: maxPer}} {
		args := d.editArgs()[1:]
		first, _ := admitAsOwner(args, protocol.Draft{})
		f.Add(args, first.Value, int64(first.TTL))
		f.Add(args, bytes.Repeat([]byte{0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 9}, maxGroups), int64(time.Second))
	}
	f.Fuzz(func(t *testing.T, args, log []byte, ttl int64) {
		var before protocol.Draft
		if len(log) > 0 {
			before = protocol.Draft{Value: bytes.Clone(log), Found: true, TTL: max(time.Duration(ttl), 0)}
		}
		after, ok := admitAsOwner(args, before)
		if !bytes.Equal(before.Value, log) {
			t.Error("the editor has changed the stored bytes")
		}
		if _, err := decodeVerdict(after.Reply, time.Now()); ok && (err != nil || !after.Found || after.TTL <= 0) {
			t.Errorf("%+v has become %+v: %v", before, after, err)
		}
	})
}
