// Package wire carries requests, replies and one-way messages between two nodes over one
// connection, many at a time and in any order. It does not know what they mean.
//
// # The way of a request
//
// [Dial] makes a connection and [Serve] accepts it; either end may send requests. The
// connection starts with a handshake. Then [Conn.Call] numbers the request, queues its
// frame and waits. The reader at the other end passes the request to the handler, which
// answers at once or later with [Conn.Reply] or [Conn.Fail]. The number leads the reply to
// its caller. If the caller has given up, the reply is dropped.
//
//   - config.go has the options, and errors.go the errors.
//   - dial.go and serve.go make connections, handshake.go does the handshake, and opening.go
//     has its first frame.
//   - secret.go checks secrets, and credentials.go makes TLS certificates from them.
//   - relay.go connects two peers through a third one.
//   - renew.go closes the connections of peers that know only a secret which was removed.
//   - conn.go is a connection from its start to its end, and notices that nothing uses it.
//   - call.go sends requests, calls.go finds a reply's caller, due.go ends late calls.
//   - frame.go turns frames into bytes and back.
//   - write.go collects the frames of all callers, flusher.go sends those of all connections in
//     rounds, and sink.go encrypts and writes them.
//   - read.go reads frames and passes them on, silence.go notices a peer that is gone.
//   - receipts.go finds out how far the peer has read, and how fast.
//   - detour.go lets replies take another connection than their requests.
//
// # Limits
//
// No caller waits for the peer to read. If too much waits to be written, further frames are
// refused with [ErrOverloaded]. A connection ends if a write takes too long, or if nothing
// arrives for [MaxSilence]. See limits in config.go.
//
// A read buffer grows only with the bytes that have arrived. A stranger costs one goroutine
// until [HandshakeTimeout]. If there are too many, the address with the most loses its oldest one.
// Log lines that a stranger can cause are limited.
//
// # Bytes
//
// All numbers are big endian. Each side starts with one opening frame, the dialing side
// first:
//
//	magic    8  "peerwire"
//	length   2  of what follows; at most 4096
//	major    1  protocol version: must be the same on both sides
//	minor    1  may differ
//	refusal  1  0: welcome; 1: other major version; 2: TLS is required;
//	            3: TLS is not supported; 4: too many connections; 5: the hello of the
//	            dialing side is refused; 6: the accepting side does not relay there. Only
//	            the accepting side refuses, and that ends the connection.
//	maxframe 4  the longest frame that the sender accepts
//	hello    2  its length, then that many bytes for the layer above
//	relay    1  the length of what follows; may be missing, which means 0
//	to      ..  the dialing side asks to be connected to another peer: see Config.Relay
//	...         later minor versions may add bytes, which are skipped
//
// Magic, length, major, minor and refusal are the same in all versions. Then follow frames:
//
//	length   4  of what follows; from 6 to the receiver's maxframe
//	id       4  a number that the requesting side chooses; 0 for types 2, 5, 6 and 7
//	type     1  1: request; 2: one-way message; 3: reply; 4: failure; 5: keep-alive;
//	            6: answer to a keep-alive; 7: new certificates
//	kind     1  of a request or one-way message: its kind; of a failure: its code;
//	            otherwise 0
//	timeout  4  of a request only: how long the caller waits, in microseconds
//	body     .. of a failure: a text in UTF-8; of type 7: certificates in DER;
//	            of type 5: nothing, or 8 bytes that the answer repeats
//
// Each direction has its own numbers. Codes from 240 on belong to this package:
// [CodeUnknownKind], [CodeTooLong] and that of [Conn.ReplyLost]. A frame that breaks these rules ends the connection.
//
// If the dialing side asks for a relay, all bytes after the opening frames are those of another connection.
//
// To close a connection, a side closes its half (TCP FIN). The other side then closes too.
//
// With a secret the same bytes travel inside TLS. Two refusals are sent without it: 2
// answers a dialing side without TLS, and 3 answers a TLS ClientHello. So both sides can log
// what is wrong.
package wire
