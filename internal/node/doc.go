// Package node is the node behind package cluster: its life, the caller's side of every call, and the
// wiring of the parts in the folders below. Package cluster documents what the calls promise, and
// docs/internals/architecture.md leads through the files.
//
// Packages that need more than the public API get a node or a cache from [Of].
package node
