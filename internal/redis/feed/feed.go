// Package feed is what the Redis listener needs of a subscription beyond the API of package pubsub.
// node.Behind returns the Feed of a *pubsub.Subscription.
package feed

import "context"

// Kind says whether a name that a client subscribes to is a channel, a pattern or a sharded channel.
// The numbers are sent between nodes.
type Kind int

// The kinds of names.
const (
	Channel Kind = iota
	Pattern
	Sharded // a channel that no pattern matches, and that differs from the Channel of the same name
	Kinds
)

// Feed is a pub/sub subscription whose reader forwards the messages to a Redis client's connection.
type Feed interface {
	// Add subscribes to all of the names or to none, without waiting for other members. Messages for the names may
	// arrive at once, but until Confirm has returned, some may be missed without a report of a gap.
	Add(ctx context.Context, kind Kind, names []string) error
	// Confirm waits until the other members know of all subscribed names, as pubsub.Bus.Subscribe does.
	Confirm(ctx context.Context) error
	// Remove unsubscribes from the names, without waiting for other members.
	Remove(kind Kind, names []string)
	// Waiting returns how many messages and gap reports are queued for the subscription's Poll.
	Waiting() int
	// OnOverflow registers a function that closes the client's connection. It is called once, in its own goroutine,
	// when the backlog of unread messages overflows and is dropped. After OnOverflow, a polled message still counts
	// towards the backlog until the next Poll.
	OnOverflow(disconnect func(why error))
	// Hold counts bytes towards the backlog that the reader has copied but not yet sent to its client.
	// A negative number releases them.
	Hold(bytes int)
}
