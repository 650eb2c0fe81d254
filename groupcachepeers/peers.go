// Package groupcachepeers lets groupcache's groups find and ask each other by way of a
// peercache node. The node finds the other processes by itself, and notices when processes start and
// stop. The connections between them are encrypted if the node has a secret.
//
// In a program that uses github.com/golang/groupcache, Register takes the place of
// groupcache.NewHTTPPool and of its Set:
//
//	node, err := cluster.Start(ctx, cluster.Config{Join: []string{"10.0.0.1:7946"}, Secret: secret})
//	if err != nil {
//		return err
//	}
//	groupcachepeers.Register(node)
//	thumbnails := groupcache.NewGroup("thumbnails", 64<<20, getter)
//
// Every process creates the same groups. The owner of a key runs the getter, and the others
// ask it. They wait for up to cluster.DefaultLoadTimeout, unless the owner seems to hang.
//
// A process runs its own getter if the owner does not answer, has no such group, or returns an error. It also does so for
// values longer than Config.MaxValue. The node's log names the cause. At the owner, the getter's context
// has no values, because nothing takes the place of HTTPPool.Context.
//
// The values are groupcache's: they are in its memory, and cannot be changed or deleted. For
// values that change use a cluster.Cache.
package groupcachepeers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"sync"

	"github.com/golang/groupcache"
	pb "github.com/golang/groupcache/groupcachepb"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/quietlog"
)

// service is the name under which nodes answer for their groups.
const service = "groupcache"

// Register connects all groups of this process to those of the other nodes. Call it once, before the
// first Get of a group: groupcache panics if a process registers peers twice.
func Register(node *cluster.Node) {
	serve(node)
	groupcache.RegisterPerGroupPeerPicker(func(group string) groupcache.PeerPicker {
		return picker{node, group}
	})
}

// picker finds the owners of a group's keys.
type picker struct {
	node  *cluster.Node
	group string
}

// PickPeer returns the owner of a key, unless this node owns it.
func (p picker) PickPeer(key string) (groupcache.ProtoGetter, bool) {
	request := url.QueryEscape(p.group) + "/" + key
	owner := p.node.Where(service, request).Owner
	if owner == "" || owner == p.node.Name() {
		return nil, false
	}
	return peer{p.node, owner, request}, true
}

// peer is the owner of one key.
type peer struct {
	node          *cluster.Node
	name, request string
}

// answering marks the context of a Get with the request of another node that it answers. A getter
// may use that context for other keys, which go to their owners.
type answering struct{ request string }

var errMoved = errors.New("groupcachepeers: the key has another owner by now")

// Get asks the owner. It does not pass on what another node has asked for: if two nodes took each
// other for the owner, both would wait.
func (p peer) Get(ctx context.Context, _ *pb.GetRequest, out *pb.GetResponse) (err error) {
	if ctx.Value(answering{p.request}) != nil {
		return errMoved
	}
	out.Value, err = node.Of(p.node).Asks.AskSlowService(ctx, p.name, service, p.request)
	if err != nil && ctx.Err() == nil {
		p.logFallback(err)
	}
	return err
}

// fallbackLog is the log of a node, with one line for each cause in some seconds.
type fallbackLog struct {
	once sync.Once
	*slog.Logger
}

func (p peer) logFallback(err error) {
	n := node.Of(p.node)
	log := node.Attached[fallbackLog](n)
	log.once.Do(func() { log.Logger = quietlog.New(n.Config.Logger, 1, quietlog.Message) })
	group, _, _ := strings.Cut(p.request, "/")
	log.Warn("groupcachepeers: this process runs the getter for another one's key, because "+causeOf(err), "group", group, "owner", p.name)
}

// causeOf describes why the owner has not sent a value. It never quotes the error, which may be the getter's and have a key.
func causeOf(err error) string {
	switch text := err.Error(); {
	case errors.Is(err, cluster.ErrUnavailable), errors.Is(err, cluster.ErrOverloaded), errors.Is(err, cluster.ErrClosed):
		return "the owner has not answered"
	case strings.Contains(text, "Config.MaxValue"):
		return "the value is longer than Config.MaxValue"
	case strings.Contains(text, "has no group"):
		return "the owner has no such group"
	case strings.Contains(text, errMoved.Error()):
		return "the key has just moved"
	}
	return "the getter has failed at the owner, where its context has no values"
}

// serve answers what other nodes ask.
func serve(n *cluster.Node) {
	node.Of(n).Asks.Handle(service, func(ctx context.Context, request string) ([]byte, error) {
		escaped, key, _ := strings.Cut(request, "/")
		name, err := url.QueryUnescape(escaped)
		if err != nil {
			return nil, errors.New("groupcachepeers: malformed request")
		}
		group := groupcache.GetGroup(name)
		if group == nil {
			return nil, fmt.Errorf("groupcachepeers: %s has no group %q", n.Name(), name)
		}
		if n.Where(service, request).Owner != n.Name() {
			return nil, errMoved
		}
		group.Stats.ServerRequests.Add(1)
		var value []byte
		err = group.Get(context.WithValue(ctx, answering{request}, true), key, groupcache.AllocatingByteSliceSink(&value))
		return value, err
	})
}
