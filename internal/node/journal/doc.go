// Package journal tells the local caches of a node which of their values are still current.
//
// # The simple design
//
// One ordinary entry of the cluster lists the running changes and the latest ended ones. A change names keys, tags and
// caches by their hashes (names.go). A writer adds its change to the entry, commits, and ends the change (write.go).
// Every read of a local cache first gets the entry, which is normally a local hit, and applies what is new (read.go).
// A value counts only if nothing that names it is running, or has ended since its query began (history.go).
//
// Take a read that begins after a commit. The entry is linearizable, so the read sees the change as running or as ended.
// A value from before the commit was queried before the end, so it does not count in either case.
//
// # Which failure is each further rule for?
//
//   - The writer dies. So any replica ends a change that it has seen running for its whole lifetime (write.go).
//   - The entry is out of reach. So a read that waits in vain queries, and stores nothing (read.go).
//   - A replica misses ended changes. So it drops its own values if the entry lacks the last one that it saw (history.go).
//   - The entry is lost, or an older one returns. So it has a generation and a counter. A replica that notices a loss
//     writes back the running changes that it knows, and ends a change of everything (read.go).
//   - Two sides of a partition merge, and one side's entry wins. That side sees an unbroken history, so each replica
//     learns of the merge from its own node. If it may have written apart, it treats the merge as a loss (read.go).
//   - The entry is lost while a writer commits. So the end has all names again, and is repeated until it is stored (write.go).
//   - Changes are large, or many commits fail. So they widen to their caches, and the entry stays small (entry.go).
//
// The package knows the entry only through [Entry], and calls no part of the node.
package journal
