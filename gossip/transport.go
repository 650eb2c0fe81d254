package gossip

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/crowd"
)

// The time that a stream has to connect, to exchange greetings, and to receive a message.
const (
	dialFor   = 3 * time.Second
	greetFor  = 5 * time.Second
	streamFor = 10 * time.Second
)

// transport stands between memberlist and the network. It encrypts what memberlist sends, and
// passes on only messages that members sent and memberlist understands. It limits incoming
// streams. It also ends all open streams, so that a node can close without waiting for
// memberlist's timeouts.
type transport struct {
	memberlist.Transport // the network
	warn                 func(error)
	id                   atomic.Pointer[identity]
	asks                 sync.Map          // address -> error, see ask
	reached              atomic.Bool       // see Gossip.Reached
	pings                [64]atomic.Uint32 // the numbers of the last pings, see endProbes

	life     *tasks.Group // each stream has entered it, also while it is dialed
	packets  chan *memberlist.Packet
	receiver atomic.Pointer[receiver]
	quit     context.CancelFunc // ends pump
	running  sync.WaitGroup     // pump, and a goroutine for each stream that memberlist has not got yet

	mu        sync.Mutex  // guards all below
	strangers crowd.Crowd // incoming streams from which no message has begun
	members   crowd.Crowd // other incoming streams
	bytes     int         // of messages in all streams
}

// receiver is the memberlist that gets the incoming streams.
type receiver struct {
	streams    chan net.Conn
	beforeJoin func(local net.Addr) // may replace the receiver
}

func newTransport(l *tasks.Group, network memberlist.Transport, id identity, warn func(error)) *transport {
	t := &transport{
		Transport: network, warn: warn, life: l,
		packets: make(chan *memberlist.Packet),
	}
	t.receiver.Store(&receiver{make(chan net.Conn), func(net.Addr) {}})
	t.setIdentity(id)
	ctx, quit := context.WithCancel(context.Background())
	t.quit = quit
	t.running.Go(func() { t.pump(ctx) }) // ended by Shutdown
	return t
}

// setIdentity replaces the identity and ends all streams, since the other end of one may know
// only a key that was removed. Members open new ones.
func (t *transport) setIdentity(id identity) {
	id.ctx, id.end = context.WithCancel(t.life.Context())
	if old := t.id.Swap(&id); old != nil {
		old.end()
	}
}

// WriteTo sends a packet once under each key.
func (t *transport) WriteTo(b []byte, addr string) (at time.Time, err error) {
	t.notePing(b)
	if t.life.Context().Err() != nil {
		return time.Time{}, net.ErrClosed
	}
	for _, p := range t.id.Load().seal(b) {
		if at, err = t.Transport.WriteTo(p, addr); err != nil {
			break
		}
	}
	return at, err
}

// PacketCh gives memberlist the packets of other members.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh gives memberlist the streams on which another member has sent a message.
func (t *transport) StreamCh() <-chan net.Conn { return t.receiver.Load().streams }

// pump receives packets and streams. It must outlive the network, whose Shutdown waits until they
// are received.
func (t *transport) pump(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-t.Transport.PacketCh():
			t.takePacket(p)
		case c := <-t.Transport.StreamCh():
			if !t.life.Enter() {
				_ = c.Close()
				continue
			}
			s := t.newStream(c)
			t.mu.Lock()
			s.place = t.strangers.Enter(c, maxStrangers)
			t.mu.Unlock()
			t.running.Go(func() { t.serve(s) }) // ends with the stream, or when memberlist takes it
		}
	}
}

func (t *transport) takePacket(p *memberlist.Packet) {
	var err error
	id := t.id.Load()
	if p.Buf, err = id.open(p.Buf); err == nil {
		err = checkPacket(p.Buf)
	}
	switch {
	case err == nil && id.history != nil && forAnother(p.Buf, id.member):
	case err == nil:
		t.reached.Store(true)
		select {
		case t.packets <- p:
		case <-t.life.Context().Done():
		}
	case !errors.Is(err, errSealed): // the greeting on a stream explains that one
		t.warn(fmt.Errorf("dropped %w from=%v", err, p.From))
	}
}

// serve reads the message of an incoming stream and gives the stream to memberlist.
func (t *transport) serve(s *stream) {
	_ = s.SetDeadline(time.Now().Add(greetFor))
	var err error
	if s.out, s.in, err = s.id.answer(s.Conn); err == nil {
		err = s.id.welcome(s.Conn, &s.out, &s.in)
	}
	if err == nil {
		err = s.receive()
	}
	if err == nil {
		if s.joins {
			t.receiver.Load().beforeJoin(s.LocalAddr())
		}
		select {
		case t.receiver.Load().streams <- s:
			return
		case <-time.After(greetFor): // that memberlist has been replaced
		case <-t.life.Context().Done():
		}
	}
	defer s.Close()
	if isStranger(err) {
		host, _, _ := net.SplitHostPort(s.RemoteAddr().String())
		t.warn(&callerError{host, err})
	} else if errors.Is(err, errMalformed) || errors.Is(err, errDamaged) || errors.Is(err, errStreamBytes) {
		t.warn(fmt.Errorf("refused a stream: %w from=%v", err, s.RemoteAddr()))
	}
}

// DialTimeout opens a stream to whichever node answers.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.dial(addr, timeout, acceptAny)
}

// dial opens a stream, if accept returns nil for the other side's introduction. ask gets the error.
func (t *transport) dial(addr string, timeout time.Duration, accept func(introduction) error) (_ net.Conn, err error) {
	defer func() { t.asks.CompareAndSwap(addr, nil, err) }()
	if !t.life.Enter() {
		return nil, net.ErrClosed
	}
	until := time.Now().Add(timeout)
	c, err := t.Transport.DialTimeout(addr, min(timeout, dialFor))
	if err != nil {
		t.life.Exit()
		return nil, &dialError{err}
	}
	s := t.newStream(c)
	s.addr = addr
	_ = s.SetDeadline(until)
	if s.out, s.in, err = s.id.greet(c); err == nil {
		err = s.id.meet(c, &s.out, &s.in, accept)
	}
	if err != nil {
		_ = s.Close()
		return nil, err
	}
	return s, nil
}

// newStream wraps a connection. The caller must have entered t.life.
func (t *transport) newStream(c net.Conn) *stream {
	id := t.id.Load()
	return &stream{Conn: c, t: t, id: id, release: context.AfterFunc(id.ctx, func() { _ = c.Close() })}
}

// notePing keeps the number of a ping that memberlist sends. A ping is the first message of its packet.
func (t *transport) notePing(packet []byte) {
	packet = withoutChecksum(packet)
	if len(packet) > 1 && packet[0] == msgCompound {
		packet = packet[min(2+2*int(packet[1]), len(packet)):]
	}
	if len(packet) == 0 || packet[0] != msgPing {
		return
	}
	if ping, _, err := readMessage(packet[1:]); err == nil {
		t.pings[ping.SeqNo%uint32(len(t.pings))].Store(ping.SeqNo)
	}
}

// endProbes gives memberlist answers to its last pings, once the transport is down. For each
// ping it runs a goroutine that ends with the answer or after half a second. memberlist ignores
// answers that it already had.
func (t *transport) endProbes() {
	answer := func(ping uint32) {
		ack := append([]byte{msgAck}, "\x82\xa7Payload\xc0\xa5SeqNo\xce"...)
		t.packets <- &memberlist.Packet{Buf: binary.BigEndian.AppendUint32(ack, ping), From: new(net.UDPAddr)}
	}
	answer(0) // memberlist takes it when it is done with the packet before, which may begin a ping
	for i := range t.pings {
		answer(t.pings[i].Load())
	}
}

// Shutdown ends the life, and closes the network and all streams. It may be called several times.
func (t *transport) Shutdown() error {
	t.life.Stop()
	err := t.Transport.Shutdown()
	t.quit()
	t.running.Wait()
	return err
}
