// Package simnet is a network in memory. Tests run whole nodes on it in virtual time.
//
// A [Network] has hosts, each with a name and an IP address. A [Process] on a host listens,
// dials and sends packets as on a real network. Process.Listen and Process.Dial return a
// net.Listener and a net.Conn, and Process.ForMemberlist returns a transport for memberlist.
//
// Between two hosts there are two routes, one for each direction. A [Link] sets the
// latency, loss, bandwidth, cut, filter and MTU of one route. A test can also kill, freeze and thaw a
// process, take a host's power, remove it like a pod, and restart it under another address.
//
// # What is like a real network
//
// A stream buffers what was written until the peer reads it. When the buffer is full, Write
// waits. Each direction can be closed alone. Nothing overtakes in a stream.
//
// A lost segment is sent again after 200 ms, and then after twice the time before. No later
// segment reports the loss, so a stream always waits for that. After a cut, a stalled
// stream therefore continues with a delay of up to two minutes.
//
// A stream that has lost its peer ends after 35 s if it is idle (keep-alive), and after 15
// minutes if it has something to send. Without a listener, a connection is refused. A host
// with power answers with a reset when something arrives for a process that is gone.
//
// Packets may be lost and may overtake each other. A receiver that is too slow loses packets.
//
// # What is different
//
// A frozen process is only cut off from the network. Its timers keep running, since one
// process of a program cannot stop alone. Its host still accepts connections and packets
// for it.
//
// Acknowledgements take no time and no bandwidth. Streams share a bandwidth fairly only on an [Uplink].
// A segment is as long as the Write, up to 64 KiB. A killed process takes with it what has not
// arrived.
//
// # Time and chance
//
// Everything here waits with packages time and sync. So time is virtual in a bubble of
// testing/synctest.
//
// Random numbers come from Config.Seed, with a source for each route, so that routes do not
// influence each other. The same sends in the same order take as long, and the same are lost.
// The scheduler decides the order of what happens at the same instant.
//
// # Files
//
//   - network.go has the network and its hosts.
//   - host.go has hosts, their wall clocks and their processes.
//   - link.go has the routes between hosts and what can happen to them.
//   - uplink.go has the bandwidth and the queue that all routes from a host share.
//   - listen.go makes connections.
//   - stream.go is one side of a connection, and pipe.go carries its bytes to the other side.
//   - packet.go is the transport for memberlist.
//   - stall.go holds up the timers of a node whose process is frozen.
package simnet
