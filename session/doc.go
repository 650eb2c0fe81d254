// Package session is the session cache of a Vendure shop, shared by all its replicas. A customer
// who signs in on one replica is known on the others. Once Delete has returned nil, a customer who
// signed out is unknown on all of them.
//
//	sessions, err := session.New(node, session.Options{}) // node is from cluster.Start
//	if err != nil {
//		return err
//	}
//	s, err := sessions.Get(ctx, token)
//	if err != nil || s.Stale(time.Now()) { // not in the cache, or its permissions may be out of date
//		if s, err = readDatabase(ctx, token); err == nil {
//			err = sessions.Set(ctx, s)
//		}
//	}
//	err = sessions.Delete(ctx, token) // signs out, after the session is deleted in the database
//
// A [CachedSession] remembers the JSON that the shop wrote. An unchanged session comes back byte for
// byte. A changed one keeps its other fields, including unknown ones. Set and Get copy the session,
// so callers may change theirs.
//
// A session is a miss after its Expires. Get still returns it after its CacheExpiry, so the caller
// must ask [CachedSession.Stale], and then read and set the session again. Otherwise a revoked
// permission stays for Options.TTL, which is a day by default.
//
// # Logouts and failures
//
// A request may read a session from the database, and store it here after the customer has signed
// out. So for Options.KeepDeleted after a Delete, Set does not store a session with that token. It
// still returns nil, because the shop reads its database meanwhile. The same happens if the session of
// an API key is deleted and made again under the same token.
//
// A request must not fail because the cache does, so Get only logs and counts a failure, and then misses.
// Lookup returns the failure instead. So do Set and Store, after which the older session may stay.
//
// Delete, DeleteUser, Clear and [Cluster.EndSessions] always return a failure, because somebody may still
// be signed in. They continue if their context is canceled, as when the client has left, but end at
// its deadline.
//
// A token is as good as a password, so this package never logs one. [The manual] says how to list
// and end the sessions of a user.
//
// [The manual]: https://github.com/peercache/peercache/blob/main/docs/sessions.md#a-users-sessions
package session
