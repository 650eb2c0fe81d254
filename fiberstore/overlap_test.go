package fiberstore

import (
	"bytes"
	"context"
	"encoding/gob"
	"reflect"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/usersessions"
	"github.com/peercache/peercache/tests/tools/harness"
)

type values = map[any]any

// request has locals, as the context of Fiber v3 has.
type request struct{ context.Context }

func (r *request) Locals(key any, value ...any) any {
	r.Context = context.WithValue(r.Context, key, value[0])
	return value[0]
}

// Before a save, Fiber reads the session again if any session under the same lock has changed. It then saves
// the first read. A handler that calls the store's Get twice saves the second.
func TestSecondReadUndoesNoLogout(t *testing.T) {
	ada, bob, nobody := values{"user": "ada"}, values{"user": "bob"}, values{"user": ""}
	adaShops := values{"user": "ada", "cart": 1}
	cases := map[string]struct{ first, second, last, slow, want values }{
		"removed":                {ada, values{}, values{}, adaShops, values{}},
		"overwritten":            {ada, nobody, nobody, adaShops, nobody},
		"another login":          {ada, bob, bob, ada, bob},
		"changed, then removed":  {ada, bob, values{}, adaShops, values{}},
		"saves the second read":  {values{}, ada, values{}, adaShops, values{}},
		"a visitor's page view":  {values{}, ada, ada, values{}, ada},
		"clears the second read": {ada, adaShops, adaShops, values{}, values{}},
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		s, err := New(harness.StartNodes(t, 1, nil)[0], Options{})
		if err != nil {
			t.Fatal(err)
		}
		read := func(ctx context.Context, key string) values {
			data, err := s.GetWithContext(ctx, key)
			if err != nil {
				t.Fatal(err)
			}
			v, _ := usersessions.DecodeGob(data)
			return v
		}
		save := func(ctx context.Context, key string, v values) {
			var b bytes.Buffer
			if err := gob.NewEncoder(&b).Encode(v); err != nil {
				t.Fatal(err)
			}
			if err := s.SetWithContext(ctx, key, b.Bytes(), time.Hour); err != nil {
				t.Fatal(err)
			}
		}
		for key, c := range cases {
			other, slow := t.Context(), &request{t.Context()}
			save(other, key, c.first)
			read(slow, key)
			save(other, key, c.second)
			read(slow, key)
			save(other, key, c.last)
			save(slow, key, c.slow)
			if got := read(other, key); !reflect.DeepEqual(got, c.want) {
				t.Errorf("%s: the session has %v, want %v", key, got, c.want)
			}
		}
	})
}
