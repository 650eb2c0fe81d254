package wire

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

// Two peers may be unable to reach each other although a third one reaches both. The third peer can
// relay: it passes on the bytes of their connection. The two make the usual handshake through it,
// so with a secret the relay can neither read nor change what they say.

// relayedSilence is how long a relayed connection may carry nothing before the relay ends it. Its
// ends send keep-alives more often.
const relayedSilence = 5 * MaxSilence

var errNoRelay = errors.New("wire: the peer does not relay there")

// Through returns a function for Config.Dial. It connects to the peer at the address relay, and asks it
// to pass everything on to the peer with that name. Config.Relay of the relay knows its address.
func (c Config) Through(relay string, name []byte) func(ctx context.Context, network, addr string) (net.Conn, error) {
	c.relayTo = name
	return func(ctx context.Context, _, _ string) (net.Conn, error) {
		e, err := connect(ctx, relay, c)
		if err != nil {
			return nil, err
		}
		return e.stream, nil
	}
}

// relay connects from to the peer at that address, until one of them or ctx ends. The caller closes from.
func relay(ctx context.Context, set *Config, from net.Conn, addr string) {
	defer context.AfterFunc(ctx, func() { _ = from.Close() })()
	dialing, cancel := context.WithTimeout(ctx, HandshakeTimeout)
	defer cancel()
	to, err := set.Dial(dialing, "tcp", addr)
	if err != nil {
		set.Logger.Debug("wire: cannot relay", "to", addr, "err", err)
		return
	}
	defer to.Close()
	defer context.AfterFunc(ctx, func() { _ = to.Close() })()
	var back sync.WaitGroup
	back.Go(func() { pass(from, to) }) // ends soon after the other direction, or after relayedSilence
	pass(to, from)
	back.Wait()
}

// pass copies what comes from one side to the other, until from has ended.
func pass(to, from net.Conn) {
	defer closeHalf(to)
	b := make([]byte, 32<<10)
	for {
		_ = from.SetReadDeadline(time.Now().Add(relayedSilence)) // if this fails, so does Read
		n, err := from.Read(b)
		if n > 0 {
			_ = to.SetWriteDeadline(time.Now().Add(writeTimeout))
			if _, err := to.Write(b[:n]); err != nil {
				_ = from.Close()
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// closeHalf tells the other side that nothing more will come. It reports whether that is possible.
func closeHalf(nc net.Conn) bool {
	half, ok := nc.(interface{ CloseWrite() error })
	return ok && half.CloseWrite() == nil
}
