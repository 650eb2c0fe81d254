package server

import (
	"slices"

	"github.com/peercache/peercache/cluster/internal/authority"
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/slots"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// batch is a frame of messages while it is handled.
type batch struct {
	from   protocol.Member
	conn   *wire.Conn
	lone   bool               // the frame has one message
	list   []protocol.Message // for slots of one part, which are handled under one lock
	held   []*wire.Conn       // with answers to callers that are held back, so that they leave together
	rounds int
}

const (
	// heldRounds bounds how long answers are held back.
	heldRounds = 32
	// maxTogether bounds how long a part is locked for messages.
	maxTogether = 64
	// maxWait bounds how long another node can make this one wait for members that it
	// has dropped.
	maxWait = 2 * authority.FenceFor
)

// OnBatch takes a frame of messages. A malformed message does not stop the others.
func (s *Server) OnBatch(from protocol.Member, c *wire.Conn, frame []byte) {
	x := s.batches.Get().(*batch)
	x.from, x.conn, x.rounds = from, c, 0
	for first := true; len(frame) > 0; first = false {
		entry, rest, err := codec.NextEntry(frame)
		if err != nil {
			s.Peers.NoteMalformed(from, err)
			break
		}
		x.lone = first && len(rest) == 0
		s.onEntry(x, entry)
		frame = rest
	}
	x.flush(s)
	x.conn = nil
	s.batches.Put(x)
}

func (s *Server) onEntry(x *batch, entry []byte) {
	switch entry[0] {
	case codec.EntryState:
		x.flush(s)
		s.Members.OnState(x.from, entry[1:])
	case codec.EntryClears:
		x.flush(s)
		s.onClears(x.from, entry[1:])
	case codec.EntryPing:
		x.flush(s)
		s.Members.OnPing(x.from, x.conn, entry[1:])
	case codec.EntryPong:
		s.Members.OnPong(x.from, entry[1:])
	case codec.EntryAskLease:
		x.flush(s)
		s.Members.OnAskLease(x.from, x.conn, entry[1:])
	case codec.EntryLease:
		s.Members.OnLease(x.from, entry[1:])
	default:
		s.onMessage(x, entry)
	}
}

// onMessage takes a message of package protocol.
func (s *Server) onMessage(x *batch, entry []byte) {
	m, known, err := codec.DecodeMessage(entry, s.Caches)
	if err != nil {
		s.Peers.NoteMalformed(x.from, err)
	}
	if err != nil || !known {
		return
	}
	m.Wait = min(m.Wait, max(maxWait, authority.LeaseFor))
	part := slots.Part(&m)
	if has := len(x.list); has > 0 && (part != slots.Part(&x.list[0]) || has == maxTogether) {
		x.handle(s)
	}
	if part < 0 { // it is about a clear
		x.release()
		s.onClear(x.from, x.conn, &m)
		return
	}
	x.list = append(x.list, m)
}

// handle lets the slots handle the messages that were collected.
func (x *batch) handle(s *Server) {
	s.Slots.Handle(x.from, x.list, func(o *slots.Outcome) { s.act(o, x.conn, x) })
	clear(x.list)
	x.list = x.list[:0]
	if x.rounds++; x.rounds%heldRounds == 0 {
		x.release()
	}
}

// flush handles what was collected, and sends what was held back.
func (x *batch) flush(s *Server) {
	x.handle(s)
	x.release()
}

// hold holds back the answers on a connection.
func (x *batch) hold(c *wire.Conn) {
	if !slices.Contains(x.held, c) {
		c.Hold()
		x.held = append(x.held, c)
	}
}

func (x *batch) release() {
	for _, c := range x.held {
		c.Release()
	}
	clear(x.held)
	x.held = x.held[:0]
}

// onClear takes a member's message about a clear.
func (s *Server) onClear(from protocol.Member, c *wire.Conn, m *protocol.Message) {
	// The sender may not have heard yet that a member is gone.
	m.Members = slices.DeleteFunc(m.Members, s.Members.Gone)
	s.Slots.HandleClear(from, m, func(o *slots.Outcome) { s.act(o, c, nil) })
}

// onTags takes invalidated tags that another member knows.
func (s *Server) onTags(_ protocol.Member, body []byte) ([]byte, error) {
	tags, err := codec.DecodeTags(body, s.Caches)
	if err != nil {
		return nil, err
	}
	if s.Caches.MergeTags(tags.List); !tags.Compare {
		return nil, nil
	}
	return codec.AppendTagDigests(nil, s.Store.TagDigests()), nil
}

// onClears takes the generations of all caches that another member knows.
func (s *Server) onClears(from protocol.Member, b []byte) {
	d := codec.NewDecoder(b)
	list := codec.DecodeGenerations(&d, s.Caches)
	if err := d.Err(); err != nil {
		s.Peers.NoteMalformed(from, err)
		return
	}
	s.Caches.MergeAll(list)
}
