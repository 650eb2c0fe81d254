// Package membership groups the packages that track the members. lifecycle joins and leaves, contents copies the entries,
// members notices failures, and peers keeps the connections. The state machines are roster, waves and restart.
package membership
