// Package state groups the packages that hold a node's state and send no messages: its slots, its caches and their counters,
// its data directory, and the leases that allow it to answer from memory. The rules of a slot are in internal/protocol.
package state
