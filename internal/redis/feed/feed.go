// Package feed is what the Redis listener needs of a subscription beyond the API of package pubsub.
// node.Behind returns the Feed of a *pubsub.Subscription.
package feed

import "context"

// Kind says what a subscriber's name stands for. The numbers go over the wire.
type Kind int

// The kinds of names.
const (
	Channel Kind = iota
	Pattern
	Sharded // a channel that no pattern matches, and that differs from the Channel of the same name
	Kinds
)

// Feed is a subscription whose reader passes the messages on to a connection.
type Feed interface {
	// Add adds all names or none, and does not wait. Their messages may arrive at once, but some may be missing
	// without a gap until Confirm has returned.
	Add(ctx context.Context, kind Kind, names []string) error
	// Confirm waits until the members know of all names, as Subscribe does.
	Confirm(ctx context.Context) error
	// Remove removes names, and does not wait.
	Remove(kind Kind, names []string)
	// Waiting returns how many messages and gaps Poll has now.
	Waiting() int
	// OnOverflow names a function that closes the connection. It is called once, in a goroutine of its own, when
	// the backlog is dropped. From now on a message is a part of the backlog until the Poll after its own.
	OnOverflow(disconnect func(why error))
	// Hold adds bytes to the backlog that the reader has copied and not sent yet. A negative number takes them back.
	Hold(bytes int)
}
