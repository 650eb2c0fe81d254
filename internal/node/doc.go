// Package node is the node behind package cluster. It owns the node's life: it makes and connects the parts in the
// folders below, starts them, and stops them. It may call all of them, and none imports it. Package cluster documents
// what the calls promise, and docs/internals/architecture.md leads through the parts.
//
// Packages that need more than the public API get a node from [Of], and a cache from [Behind].
package node
