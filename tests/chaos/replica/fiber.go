package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/gob"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/tests/chaos/call"
)

func init() {
	newer.openFiber = func(node *cluster.Node) (visitFunc, error) {
		storage, err := fiberstore.New(node, fiberstore.Options{})
		return fiberSessions{storage}.visit, err
	}
}

// fiberSessions encodes a session as Fiber v3 does.
type fiberSessions struct{ storage *fiberstore.Storage }

func (f fiberSessions) visit(ctx context.Context, c call.Call) (text, cookie string, err error) {
	cookie = cmp.Or(c.Key, rand.Text())
	data, err := f.storage.GetWithContext(ctx, cookie)
	var values map[any]any
	if data != nil {
		err = gob.NewDecoder(bytes.NewReader(data)).Decode(&values)
	}
	if err != nil {
		return "", "", err
	}
	text, _ = values["text"].(string)
	switch c.Op {
	case call.Set:
		var encoded bytes.Buffer
		if err := gob.NewEncoder(&encoded).Encode(map[any]any{"text": c.Value.Text}); err != nil {
			return "", "", err
		}
		return text, cookie, f.storage.SetWithContext(ctx, cookie, encoded.Bytes(), call.TTL)
	case call.Delete:
		return text, "", f.storage.DeleteWithContext(ctx, cookie)
	}
	return text, "", nil
}
