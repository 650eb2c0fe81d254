package cluster

import (
	"context"

	"github.com/peercache/peercache/internal/node"
)

// Handle lets f answer what other members Ask this service, each request in a goroutine of
// its own. The context ends after DefaultLoadTimeout, or when the node is closed. Close waits
// for f until that deadline. For an answer longer than MaxValue the other member gets an error.
// Nobody can ask a client.
func (n *Node) Handle(service string, f func(ctx context.Context, request string) ([]byte, error)) {
	node.Of(n).Asks.Handle(service, f)
}

// Ask sends a request to a service of another active member, and returns the answer. Like
// every call it takes RequestTimeout at most. A request may be as long as MaxValue.
func (n *Node) Ask(ctx context.Context, member, service, request string) ([]byte, error) {
	return node.Of(n).Asks.Ask(ctx, member, service, request)
}

// CacheNames returns the sorted names of the shared caches that hold entries on any member. It asks one member
// after another. If one does not answer or is of an older version, it returns an error and the names
// that the others have. It leaves out the cache in which Cache.Change keeps its marks.
func (n *Node) CacheNames(ctx context.Context) ([]string, error) {
	return node.Of(n).Listings.CacheNames(ctx)
}

// MaxValue returns the longest value that the cluster takes now: the lowest Config.MaxValue of this
// node and all members.
func (n *Node) MaxValue() int {
	return node.Of(n).Gate.MaxValue()
}

// Delete removes a key of any cache, which the application need not have opened here. It is for
// tools. It may return ErrNotFound if the key's owner has no value. Otherwise it is like Cache.Delete.
func (n *Node) Delete(ctx context.Context, cacheName, key string) error {
	return node.Of(n).Delete(ctx, cacheName, key)
}

// Where says where a key lives.
type Where struct {
	Slot    int      `json:"slot"`
	Owner   string   `json:"owner"`   // empty if no member is active
	Backups []string `json:"backups"` // by the table
	Serving bool     `json:"serving"` // this node is the owner and active
	Held    *Held    `json:"held"`    // the copy on this node, if any
}

// Held is the copy that a node has of an entry.
type Held struct {
	Kind      string  `json:"kind"` // "owned", "backup", "near" or "staged"
	Bytes     int     `json:"bytes"`
	Version   uint64  `json:"version"`
	Tombstone bool    `json:"tombstone"`
	Expires   float64 `json:"expires_in_seconds,omitempty"`
	Lease     float64 `json:"lease_left_seconds,omitempty"`
}

// Where returns a key's slot, its owner and backups, and this node's copy. It asks no other
// member.
func (n *Node) Where(cacheName, key string) Where {
	w := node.Of(n).Where(cacheName, key)
	return Where{Slot: w.Slot, Owner: w.Owner, Backups: w.Backups, Serving: w.Serving, Held: (*Held)(w.Held)}
}

// LocalToken returns a token for a new session that this node owns. Behind a sticky load balancer, the session's reads
// then send no messages, and its writes fewer. That lasts until the key gets another owner, as in a deploy.
//
// draw returns a new random token, and the key under which the application would store its session. The key may be the
// token itself, or its hash. LocalToken calls draw until this node owns the key, about once for each member and at most
// 1,024 times, and returns the last token. The choice costs a token up to 10 random bits, so give it 138 or more.
//
// LocalToken takes the first token on a client, on a node that joins or leaves, and on one whose Config.Memory is over
// half full, so that a burst of logins causes no evictions. It asks no other member.
func (c *Cache[V]) LocalToken(draw func() (token, key string)) string {
	return c.cache.Core().LocalToken(draw)
}

// HotKey is a key that the application reads often.
type HotKey struct {
	Cache string
	Key   string
	Reads float64 // a second, at least
}

// HotKeys returns the keys that this node's application reads most, the hottest first. The node
// counts reads only from the first call until a minute after the last one. So the first call
// returns nothing.
func (n *Node) HotKeys() []HotKey {
	var list []HotKey
	for _, k := range node.Of(n).HotKeys.List() {
		list = append(list, HotKey(k))
	}
	return list
}

// CountUndecodable is for code that keeps bytes in a cache and decodes them itself, as a session
// store does. It adds a value that could not be decoded to CacheStats.Undecodable, and logs some of
// them. why must not contain a key or a value.
func (c *Cache[V]) CountUndecodable(why error) {
	c.cache.Core().CountUndecodable(why)
}

// CountRefused is for code that drops a write itself, because it has read that the key is gone. It
// counts the write in CacheStats like a Set that has returned why: ErrDeleted or ErrMaybeDeleted.
func (c *Cache[V]) CountRefused(why error) {
	c.cache.Core().CountRefused(why)
}
