// Since v0.5.0.

package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/gob"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
)

func init() { writers = append(writers, writeSessions("fiber", openFiber)) }

// fiberSessions encodes a session as Fiber v3 does.
type fiberSessions struct{ *fiberstore.Storage }

func openFiber(n *cluster.Node) (sessionStore, error) {
	userOf := func(values map[any]any) string { return userIn(values, "user") }
	storage, err := fiberstore.New(n, fiberstore.Options{User: userOf, Reserve: 0.05})
	return fiberSessions{storage}, err
}

func (s fiberSessions) logIn(ctx context.Context, user string) (string, error) {
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(map[any]any{"user": user}); err != nil {
		return "", err
	}
	cookie := rand.Text()
	return cookie, s.SetWithContext(ctx, cookie, encoded.Bytes(), ttl)
}

func (s fiberSessions) logOut(ctx context.Context, cookie string) error {
	return s.DeleteWithContext(ctx, cookie)
}

func (s fiberSessions) userOf(ctx context.Context, cookie string) (string, error) {
	encoded, err := s.GetWithContext(ctx, cookie)
	if encoded == nil {
		return "", err
	}
	var values map[any]any
	err = gob.NewDecoder(bytes.NewReader(encoded)).Decode(&values)
	return userIn(values, "user"), err
}
