package cluster

import (
	"context"
	"maps"
	"slices"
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
	// refused are the connections of clients that were told that a service is missing. Such a client may not have asked
	// for the table yet. adding guards it.
	refused []*wire.Conn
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
	n.services.adding.Lock()
	defer n.services.adding.Unlock()
	for _, c := range append(n.members.Clients.Conns(), n.services.refused...) {
		if c.Err() == nil && codec.HasServices.In(c.PeerVersion()) {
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
	from, service := peers.SenderOf(c.Peer()), n.services.list()[body[0]]
	if service == nil && len(body) > 1 {
		if service = n.services.refuse(c, body[0], n.peers.Get(from) == nil); service == nil {
			_ = c.Send(codec.KindService, body[:1]) // the sender repeats its message until it has an answer
		}
	}
	if service != nil {
		service.Receive(hook.Remote{ID: uint64(from), Conn: c}, body[1:])
	}
}

// refuse remembers a client that finds no service of that number. It returns the service if that has just been added.
func (s *services) refuse(c *wire.Conn, number byte, isClient bool) hook.Service {
	s.adding.Lock()
	defer s.adding.Unlock()
	if isClient {
		s.refused = append(slices.DeleteFunc(s.refused, func(o *wire.Conn) bool { return o == c || o.Err() != nil }), c)
	}
	return s.list()[number]
}
