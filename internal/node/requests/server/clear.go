package server

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// onClientsClear clears a cache or invalidates a tag for a client, as it does for the application here.
func (s *Server) onClientsClear(c *wire.Conn, r wire.Request) error {
	x, err := codec.Decode[codec.Clear](r.Body)
	if err != nil {
		return err
	}
	if !s.cfg.Members.Seated() || s.cfg.Restarts.OthersMayHaveSaved() {
		s.reply(c, r.ID, &protocol.Answer{Status: protocol.NotExecuted})
		return nil
	}
	scope := protocol.Scope{Cache: cache.AnyCache, Tag: x.Tag} // a tag can be invalidated even if the registry is full
	if ns, err := s.cfg.Caches.Add(x.Cache); err == nil {
		scope.Cache = ns.Number
	} else if x.Tag == 0 {
		return err
	}
	s.cfg.Clock.Observe(x.Seen) // the clear must be newer than all that the client has seen, even from an absent owner with a fast clock
	s.cfg.Slots.Clear(slots.Caller{Waiter: c, Number: r.ID}, scope, s.cfg.Clock.Uptime()+s.timeForWrite(r))
	return nil
}
