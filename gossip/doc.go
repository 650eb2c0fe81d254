// Package gossip is how nodes find each other, and notice when a member joins, leaves or fails.
//
// It wraps memberlist in a small interface. Nodes can say a few bytes about themselves (Config.Meta), and exchange state
// from time to time (Config.LocalState and MergeState). Broadcast sends a message to all members.
// The package does not know what the cluster is for. Package cluster starts it for each member.
//
// Starting, members, events, metadata, Broadcast and leaving are stable. Seeds and surveys may change in any release.
//
// # The way of a message
//
// memberlist hands a packet or a message to this package, which encrypts it and sends it. At
// the other end the package decrypts it, checks it and passes it to memberlist. memberlist
// then calls this package with what it has learned, and that reaches the application's
// callbacks.
//
//   - gossip.go starts and closes a node, config.go has its options, tuning.go has memberlist's.
//   - search.go finds other nodes: through the names in Config.Join, and through the members that
//     failed. It exchanges state with them, which makes both members of one cluster.
//   - lookup.go turns names, SRV records and the result of Config.Discover into addresses.
//   - advertise.go corrects a guessed address before the first member hears of it.
//   - seeds.go keeps the outcome for each name, in plain words.
//   - history.go and addressee.go keep out another cluster's node that has a lost member's address.
//   - survey.go asks nodes for their members, without becoming one.
//   - delegate.go has the methods that memberlist calls, and goodbye.go tells a leave from a failure.
//   - events.go keeps the members, also those that failed, and tells OnEvent of changes. If
//     OnEvent is slow, it gets only the newest event of each member.
//   - broadcast.go sends broadcasts, passes small ones on, and gives them to OnMessage.
//   - transport.go stands between memberlist and the network, and sockets.go is the network.
//     endpoint.go is memberlist's side of it.
//   - stream.go is a connection as memberlist sees it, with its encrypted messages.
//   - keys.go encrypts packets, and proves at the start of a stream that both ends have the same
//     key.
//   - check.go refuses what memberlist would not have written.
//   - reach.go notices whether members reach this node, and whether UDP is blocked.
//   - refusals.go remembers the addresses of Join at which a node of another cluster has run, and for how long.
//   - log.go passes on memberlist's log lines, and limits those that strangers can cause.
//
// # Strangers
//
// memberlist trusts everybody who has the key, so it never reads from the network itself. A
// stranger who has no key costs less than a kilobyte for each connection. If there are too many
// connections, the address with the most loses its oldest one. So idle connections do not keep
// members out.
package gossip
