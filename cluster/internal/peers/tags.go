package peers

import (
	"context"
	"errors"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// A member must know all invalidated tags of this node before it gets a Grant or a Sync. Usually it
// has heard of them itself, and there may be a million. So a connection brings only what has changed
// since it last did. If that is much, it leaves out the shards that have the same digest at both ends.
//
// All members do this at once for a node that joins. Each begins at another shard, and compares the
// digests again after each piece. So the node gets most tags only once.

const (
	fewTags   = 256  // so many changes are sent without a comparison
	tagsPiece = 8192 // tags in one request
)

// tagSender brings this node's tags to a peer. Only the goroutine of pump uses it.
type tagSender struct {
	peer *Peer
	conn *wire.Conn
	sent uint64 // the peer has all tags that the store had after so many changes
}

// send reports whether the peer has all tags that this node knew at the call. It tries until the
// connection ends.
func (t *tagSender) send(ctx context.Context) bool {
	changes := t.peer.peers.cfg.Store.TagChanges()
	switch {
	case changes == t.sent:
	case t.conn.PeerVersion().Minor < codec.TagsMinor:
		if !t.sendList() {
			return false
		}
	case t.sendChanges(ctx, changes-t.sent > fewTags) != nil:
		return false
	}
	t.sent = changes
	return true
}

func (t *tagSender) sendChanges(ctx context.Context, compare bool) (err error) {
	cfg := &t.peer.peers.cfg
	theirs := make([]uint64, cache.TagShards)
	if compare {
		if theirs, err = t.call(ctx, codec.Tags{Compare: true}); err != nil {
			return err
		}
	}
	var list []cache.CacheTag
	for i := range uint64(cache.TagShards) {
		shard := int((uint64(cfg.ID) + i) % cache.TagShards)
		if list = cfg.Store.AppendTags(list, shard, t.sent, theirs[shard]); len(list) >= tagsPiece {
			if theirs, err = t.call(ctx, codec.Tags{Compare: true, List: list}); err != nil {
				return err
			}
			list = list[:0]
		}
	}
	if list = cfg.Store.AppendTagWatermarks(list, t.sent); len(list) > 0 {
		_, err = t.call(ctx, codec.Tags{List: list})
	}
	return err
}

// call sends a request, and returns the peer's digests if it asks for them.
func (t *tagSender) call(ctx context.Context, tags codec.Tags) ([]uint64, error) {
	body := codec.AppendTags(nil, tags, t.peer.peers.cfg.Caches)
	for {
		t.peer.peers.Requests[codec.KindTags].Add(1)
		b, _, err := t.conn.Call(ctx, codec.KindTags, body, DialFor)
		switch {
		case errors.Is(err, wire.ErrTimeout): // a connection that stays silent ends
		case err != nil || !tags.Compare:
			return nil, err
		default:
			return codec.DecodeTagDigests(b)
		}
	}
}

// sendList sends the tags to a node of protocol 5.0. That has room for fewer, and does not know their
// caches: see cache.Store.Tags.
func (t *tagSender) sendList() bool {
	cfg := &t.peer.peers.cfg
	var list []protocol.ScopeGeneration
	for _, tag := range cfg.Store.Tags() {
		list = append(list, protocol.ScopeGeneration{Scope: protocol.Scope{Tag: tag.Hash}, Generation: protocol.Generation{Count: tag.Version}})
	}
	return t.peer.send(t.conn, codec.AppendClears(nil, list, cfg.Caches))
}
