//go:build long

package usersessions_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

type values = map[string]any

// visit is a request with the values that it has found. save replaces them all, and returns the cookie of a new session.
type visit struct {
	found values
	save  func(values) (cookie string, err error)
}

// app begins the requests of one replica. A visitor without a session has the cookie "".
type app func(ctx context.Context, cookie string) visit

// setup is a store with its settings.
type setup struct {
	store, userKey string
	alwaysWait     bool
}

func (s setup) String() string { return fmt.Sprintf("%s,%s,%t", s.store, s.userKey, s.alwaysWait) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var apps = map[string]func(*testing.T, *cluster.Node, setup) app{
	"scs": scsApp, "gorilla": gorillaApp, "fiber": fiberApp(encodeGob, decodeGob), "fiber-json": fiberApp(encodeRecord, decodeRecord),
}

func scsApp(t *testing.T, node *cluster.Node, s setup) app {
	store, err := scsstore.New(node, scsstore.Options{Name: s.String(), UserKey: s.userKey, AlwaysWait: s.alwaysWait})
	check(t, err)
	m := &scs.SessionManager{Store: store, Codec: scs.GobCodec{}, Lifetime: time.Hour} // scs.New would start a goroutine
	return func(ctx context.Context, cookie string) visit {
		ctx, err := m.Load(ctx, cookie)
		check(t, err)
		found := values{}
		for _, key := range m.Keys(ctx) {
			found[key] = m.Get(ctx, key)
		}
		return visit{found, func(own values) (string, error) {
			check(t, m.Clear(ctx))
			for key, value := range own {
				m.Put(ctx, key, value)
			}
			token, _, err := m.Commit(ctx)
			return token, err
		}}
	}
}

func gorillaApp(t *testing.T, node *cluster.Node, s setup) app {
	store, err := gorillastore.New(node, s.String(), []byte("a key"))
	check(t, err)
	store.UserKey, store.AlwaysWait = s.userKey, s.alwaysWait
	return func(ctx context.Context, cookie string) visit {
		r := httptest.NewRequestWithContext(ctx, "GET", "/", nil)
		r.AddCookie(&http.Cookie{Name: "login", Value: cookie})
		session, err := store.Get(r, "login")
		check(t, err)
		return visit{withStringKeys(session.Values), func(own values) (string, error) {
			session.Values = withAnyKeys(own)
			w := httptest.NewRecorder()
			err := session.Save(r, w)
			for _, set := range w.Result().Cookies() {
				cookie = set.Value
			}
			return cookie, err
		}}
	}
}

// fiberApp makes the calls of Fiber v3.
func fiberApp(encode func(*testing.T, values) []byte, decode func(*testing.T, []byte) values) func(*testing.T, *cluster.Node, setup) app {
	return func(t *testing.T, node *cluster.Node, s setup) app {
		storage, err := fiberstore.New(node, fiberstore.Options{Name: s.String(), UserKey: s.userKey, AlwaysWait: s.alwaysWait})
		check(t, err)
		return func(ctx context.Context, cookie string) visit {
			ctx = newFiberContext(ctx, cookie)
			data, err := storage.GetWithContext(ctx, cookie)
			check(t, err)
			v := visit{save: func(own values) (string, error) {
				cookie = cmp.Or(cookie, rand.Text())
				return cookie, storage.SetWithContext(ctx, cookie, encode(t, own), time.Hour)
			}}
			if data != nil {
				v.found = decode(t, data)
			}
			return v
		}
	}
}

func withAnyKeys(v values) map[any]any {
	converted := map[any]any{}
	for key, value := range v {
		converted[key] = value
	}
	return converted
}

func withStringKeys(v map[any]any) values {
	converted := values{}
	for key, value := range v {
		converted[key.(string)] = value
	}
	return converted
}

func encodeGob(t *testing.T, v values) []byte {
	var b bytes.Buffer
	check(t, gob.NewEncoder(&b).Encode(withAnyKeys(v)))
	return b.Bytes()
}

func decodeGob(t *testing.T, b []byte) values {
	var v map[any]any
	check(t, gob.NewDecoder(bytes.NewReader(b)).Decode(&v))
	return withStringKeys(v)
}

// recordHead begins a session of Fiber v3.8 with the JSON codec.
const recordHead = "\x00FSR\x01\x04json\x00"

func encodeRecord(t *testing.T, v values) []byte {
	b := binary.AppendUvarint([]byte(recordHead), uint64(len(v)))
	for _, key := range slices.Sorted(maps.Keys(v)) {
		encoded, err := json.Marshal(v[key])
		check(t, err)
		b = codec.AppendString(codec.AppendString(b, key), string(encoded))
	}
	return b
}

func decodeRecord(t *testing.T, b []byte) values {
	in, v := codec.NewDecoder(b[len(recordHead):]), values{}
	for range in.Uvarint() {
		key := in.String()
		var value any
		check(t, json.Unmarshal([]byte(in.String()), &value))
		v[key] = value
	}
	return v
}

// pair is a store on two replicas.
type pair struct {
	setup
	t        *testing.T
	replicas [2]app
	caches   [2]*cluster.Cache[[]byte]
}

// eachSetup runs f with each store, with and without UserKey and AlwaysWait.
func eachSetup(t *testing.T, f func(*pair)) {
	harness.Virtual(t, func(t *harness.Bubble) {
		for _, store := range slices.Sorted(maps.Keys(apps)) {
			nodes := harness.StartNodes(t, 2, nil)
			for _, s := range []setup{{store, "", false}, {store, "", true}, {store, "user", false}, {store, "user", true}} {
				p := &pair{setup: s, t: t.T}
				for i, node := range nodes {
					p.replicas[i] = apps[store](t.T, node, s)
					p.caches[i] = harness.OpenBytes(t.T, node, s.String())
				}
				f(p)
			}
		}
	})
}

// begin gives each request its own context, as net/http does.
func (p *pair) begin(replica int, cookie string) visit {
	ctx, end := context.WithCancel(context.Background())
	p.t.Cleanup(end)
	return p.replicas[replica](ctx, cookie)
}

func (p *pair) save(v visit, own values) (cookie string) {
	p.t.Helper()
	cookie, err := v.save(own)
	check(p.t, err)
	return cookie
}

func (p *pair) dropped() uint64 {
	return p.caches[0].Stats().SavesDropped + p.caches[1].Stats().SavesDropped
}

// outcome is the result of two saves that overlap.
type outcome struct {
	stored  values
	err     error // of the later save
	dropped uint64
}

// overlap lets two requests read a session, and then save it one after the other. The later one is on the given replica.
func (p *pair) overlap(before, earlier, later values, replica int) (o outcome) {
	cookie, counted := p.save(p.begin(0, ""), before), p.dropped()
	first, second := p.begin(0, cookie), p.begin(replica, cookie)
	p.save(first, earlier)
	_, o.err = second.save(later)
	o.stored, o.dropped = p.begin(0, cookie).found, p.dropped()-counted
	return o
}

func same(a, b values) bool { return reflect.DeepEqual(a, b) }
