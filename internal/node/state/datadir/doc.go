// Package datadir keeps a node's entries across a graceful stop of all nodes.
//
// A data directory has a small manifest, and a snapshot if its node still had entries when it left. A run is one
// period in which a node serves, and each directory numbers its runs. The manifest says which run served last, how that
// run ended, and which other nodes are needed: they must come back and show that they have not served since, before the
// snapshot may be restored. Nothing is written while the node serves.
//
//   - manifest.go: the manifest. history.go: its part that says which deletions the node's data includes.
//   - needs.go: which nodes a running node would need if it left now.
//   - late_snapshots.go: which snapshots a running node still expects. listings.go: the tags it has listed meanwhile.
//   - rule.go: whether a snapshot may be used.
//   - status.go: what starting nodes tell each other. decide.go: what a starting node does next.
//   - fault.go: why a snapshot is not used. aside.go: how an unused snapshot is kept for the operator.
//   - open.go: the checks at the start.
//   - dir.go: the disk operations, in an order that survives a crash between any two.
//   - disk.go: a single disk operation. The disk_*.go files have the file lock of each system.
//   - frames.go: the layout that manifest and snapshot share: format, keys and checksums.
//   - save.go writes the store to the snapshot. load.go reads it back, and image.go hands the entries to the slots.
//
// The rules are functions of plain values. Package restart applies them, and package lifecycle asks the other nodes.
package datadir
