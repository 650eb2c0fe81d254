package cluster

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/peers"
	"github.com/peercache/peercache/internal/hook"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// services are the packages above this one that talk over the node's connections, see hook.Service.
type services struct {
	adding sync.Mutex
	all    atomic.Pointer[map[byte]hook.Service] // replaced under adding, never changed
}

func (s *services) list() map[byte]hook.Service {
	if all := s.all.Load(); all != nil {
		return *all
	}
	return nil
}

func (s *services) changed() {
	for _, service := range s.list() {
		service.Changed()
	}
}

func (s *services) leave(ctx context.Context) {
	for _, service := range s.list() {
		service.Leave(ctx)
	}
}

func (hooks) Service(node any, number byte, create func(hook.Host) hook.Service) hook.Service {
	n := node.(*Node)
	n.services.adding.Lock()
	defer n.services.adding.Unlock()
	if service := n.services.list()[number]; service != nil {
		return service
	}
	service := create(hook.Host{
		Self: hook.Remote{ID: uint64(n.id), Name: n.cfg.Name, Client: n.cfg.Client},
		Kind: codec.KindService, RequestTimeout: n.cfg.RequestTimeout, Log: n.log,
		Members: n.serviceMembers, Clients: n.serviceClients, Serves: n.authority.MayAnswer, Go: n.tasks.Go,
		HasLeft: func(id uint64) bool { return n.members.View().HasLeft(protocol.Member(id)) },
	})
	all := map[byte]hook.Service{number: service}
	maps.Copy(all, n.services.list())
	n.services.all.Store(&all)
	n.tasks.Go(func(ctx context.Context) { // ends with the node
		for ctx.Err() == nil {
			v := n.members.View()
			service.Changed()
			select {
			case <-v.Replaced:
			case <-ctx.Done():
			}
		}
	})
	return service
}

func (n *Node) serviceMembers() (list []hook.Remote) {
	for _, rec := range n.members.View().Records() {
		if rec.ID == n.id || !rec.InTable() || !codec.HasServices.In(rec.Speaks) {
			continue
		}
		member := hook.Remote{ID: uint64(rec.ID), Name: rec.Name}
		if p := n.peers.Get(rec.ID); p != nil {
			member.Conn = p.Conn()
		}
		list = append(list, member)
	}
	return list
}

func (n *Node) serviceClients() (list []hook.Remote) {
	for _, c := range n.members.ClientConns() {
		if codec.HasServices.In(c.PeerVersion()) {
			list = append(list, hook.Remote{ID: uint64(peers.SenderOf(c.Peer())), Client: true, Conn: c})
		}
	}
	return list
}

// onService passes a message to its service. It runs on the connection's reader.
func (n *Node) onService(c *wire.Conn, body []byte) {
	if len(body) == 0 {
		return
	}
	if service := n.services.list()[body[0]]; service != nil {
		service.Receive(hook.Remote{ID: uint64(peers.SenderOf(c.Peer())), Conn: c}, body[1:])
	} else if len(body) > 1 {
		_ = c.Send(codec.KindService, body[:1]) // the sender repeats its message until it has an answer
	}
}
