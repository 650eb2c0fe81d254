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
// ask it. A process runs its own getter if the owner has not answered within
// Config.RequestTimeout, has no such group, or returns an error. It also does so for values longer
// than Config.MaxValue. A getter may take up to cluster.DefaultLoadTimeout at the owner.
//
// The values are groupcache's: they are in its memory, and cannot be changed or deleted. For
// values that change use a cluster.Cache.
package groupcachepeers

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/golang/groupcache"
	pb "github.com/golang/groupcache/groupcachepb"

	"github.com/peercache/peercache/cluster"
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
	out.Value, err = p.node.Ask(ctx, p.name, service, p.request)
	return err
}

// serve answers what other nodes ask.
func serve(node *cluster.Node) {
	node.Handle(service, func(ctx context.Context, request string) ([]byte, error) {
		escaped, key, _ := strings.Cut(request, "/")
		name, err := url.QueryUnescape(escaped)
		if err != nil {
			return nil, errors.New("groupcachepeers: malformed request")
		}
		group := groupcache.GetGroup(name)
		if group == nil {
			return nil, fmt.Errorf("groupcachepeers: %s has no group %q", node.Name(), name)
		}
		if node.Where(service, request).Owner != node.Name() {
			return nil, errMoved
		}
		group.Stats.ServerRequests.Add(1)
		var value []byte
		err = group.Get(context.WithValue(ctx, answering{request}, true), key, groupcache.AllocatingByteSliceSink(&value))
		return value, err
	})
}
