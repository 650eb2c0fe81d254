//go:build long

package fiberstore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

func digest(id string) string {
	sum := sha256.Sum256([]byte(id))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// keyFormats are those of Fiber v2, of v3, and of v3.8 with StorageKeyPrefix and HashStorageKeys.
var keyFormats = map[string]func(id string) string{
	"v2":              func(id string) string { return id },
	"v3":              func(id string) string { return "session:" + id },
	"hashed":          func(id string) string { return "session:" + digest(id) },
	"prefix":          func(id string) string { return "shop:session:" + id },
	"prefix and hash": func(id string) string { return "my-session:session:" + digest(id) },
}

func TestCallsFindTheKeyOfAnID(t *testing.T) {
	for name, keyOf := range keyFormats {
		for _, caller := range []string{"has served the login", "has served nothing"} {
			t.Run(name+"/"+caller, func(t *testing.T) {
				harness.Virtual(t, func(t *harness.Bubble) {
					ctx, nodes := t.Context(), harness.StartNodes(t, 2, nil)
					web := open(t, nodes[0], userOption())
					at := func() *Storage {
						if caller == "has served nothing" {
							return open(t, nodes[1], userOption())
						}
						return web
					}
					current, other, ada := rand.Text(), rand.Text(), gobOf(t, values{"user": "ada"})
					must(t, web.Set(keyOf(current), ada, time.Hour), web.Set(keyOf(other), ada, time.Minute))

					list, err := at().Sessions(ctx, "ada", current)
					if err != nil || len(list) != 2 || !list[0].Current || list[1].Current {
						t.Errorf("the list is %v, error %v", list, err)
					}
					short, cancel := context.WithTimeout(ctx, time.Second)
					defer cancel()
					if err := at().WaitEnd(short, current); !errors.Is(err, context.DeadlineExceeded) {
						t.Errorf("WaitEnd of a living session returns %v", err)
					}
					must(t, at().EndOtherSessions(ctx, "ada", current), at().WaitEnd(ctx, other))
					for id, stays := range map[string]bool{current: true, other: false} {
						if got, err := web.Get(keyOf(id)); err != nil || (got != nil) != stays {
							t.Errorf("a session should stay: %v, but has %d bytes, error %v", stays, len(got), err)
						}
					}
				})
			})
		}
	}
}
