// Package datadir keeps a node's entries across an orderly stop of all nodes.
//
// A folder has a small note, and a file of entries if its node was among the last to leave. The note says
// which run of the node served last, how that run ended, and which other nodes it needs. Nothing is
// written while the node serves.
//
//   - note.go: the note.
//   - needs.go: which nodes a running node would need if it left now.
//   - rule.go: whether a file may be used.
//   - decide.go: what a starting node does next.
//   - fault.go: why a file is not used.
//   - folder.go: the steps on the disk, in an order that survives a crash between any two.
//   - disk.go: one such step; the files named after systems have the lock.
//   - frames.go: the format that both files share: version, keys and checksums.
//   - save.go: the entries, from memory to the file.
//   - load.go: and back.
//
// The rules are functions of plain values. Package members asks the other nodes, and acts on the result.
package datadir
