// Package datadir keeps a node's entries across an orderly stop of all nodes.
//
// A folder has a small note, and a file of entries if its node still had copies when it left. The note says
// which run of the node served last, how that run ended, and which other nodes it needs. Nothing is
// written while the node serves.
//
//   - manifest.go: the note. history.go: its part that says which deletions the node's memory has.
//   - needs.go: which nodes a running node would need if it left now.
//   - late_snapshots.go: which files a running node expects. listings.go: what it has listed meanwhile.
//   - rule.go: whether a file may be used.
//   - status.go: what starting nodes tell each other. decide.go: what such a node does next.
//   - fault.go: why a file is not used. aside.go: what becomes of it.
//   - open.go: the checks at the start.
//   - dir.go: the steps on the disk, in an order that survives a crash between any two.
//   - disk.go: one such step; the files named after systems have the lock.
//   - frames.go: the form that both files share: format, keys and checksums.
//   - save.go: the entries, from memory to the file.
//   - load.go: and back. image.go: from there to the slots.
//
// The rules are functions of plain values. Package restart applies them, and package lifecycle asks the other nodes.
package datadir
