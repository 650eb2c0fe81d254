// Package scsstore keeps the sessions of github.com/alexedwards/scs/v2 in the memory of the
// application's own replicas. There is no database and no server to run.
//
//	node, err := cluster.Start(ctx, cluster.Config{
//		Bind: ":7946", Peer: ":7947", Join: []string{"shop.default.svc"}, // the other replicas
//		Secret: os.Getenv("PEERCACHE_SECRET"),
//	})
//	if err != nil {
//		return err
//	}
//	defer func() { // hands its entries to the others, also after ctx has ended
//		if err := node.Leave(context.Background()); err != nil {
//			log.Print(err)
//		}
//	}()
//	store, err := scsstore.New(node, scsstore.Options{})
//	if err != nil {
//		return err
//	}
//	manager := scs.New()
//	manager.Store = store
//	return http.ListenAndServe(":8080", manager.LoadAndSave(mux))
//
// A user who logs in on one replica is logged in on all of them. Once SessionManager.Destroy has
// returned nil, no replica knows the session. If several requests change a session, the last write
// wins.
//
// # A slow request brings nothing back
//
// With other stores a request that began before a logout, and saves its session afterwards, logs
// the user in again. Here the session is not stored, and the request gets no error. This holds for
// a minute after the logout: see Options.KeepDeleted. CacheStats.RefusedDeleted counts these writes.
// A slow request that calls RenewToken makes a new session, and no store can tell that from a login.
//
// Sometimes the cache cannot tell whether a session was deleted: see cluster.ErrMaybeDeleted. Then a
// new session is stored, and so is one that still exists. For a session that is gone, Commit returns
// that error. To tell new sessions, a Store remembers in 2 MiB which tokens it has seen. So commit a
// session to the Store that has found it.
//
// # A user's sessions
//
// With Options.User, a Store lists and ends the sessions of one user: see [Store.Sessions] and
// [Store.EndSessions]. That includes sessions from before User was set. The first call reads and tags them
// all, so it takes longer. While a member is too old, the error is an errors.ErrUnsupported.
//
// With User, Commit also returns cluster.ErrMaybeDeleted for a user's session that has reached its idle
// timeout or was evicted during the request. The user may have logged out everywhere meanwhile.
//
// # All sessions
//
// SessionManager.Iterate visits the sessions of all replicas, and its function may call Destroy. It
// reads every session into memory first.
//
// With SessionManager.HashTokenInStore, scs 2.9 hashes the tokens of Iterate a second time, with any
// store. Destroy then returns nil, and the session stays.
//
// # When the cache is unavailable
//
// While a replica hangs, Commit and Delete wait until the others have taken over: see
// Options.WriteTimeout. Find gives up after the node's RequestTimeout.
//
// If a call fails, the middleware of scs answers 500 (SessionManager.ErrorFunc). After an error
// of Destroy the user may still be logged in. A replica below cluster.Config.Fence
// returns an error for every request with a session, because the others may still have it.
//
// A session lives until its expiry, if the nodes have enough memory (cluster.Config.Memory). All
// sessions are gone when all replicas stop. If more replicas crash at once than there are backups,
// some sessions are lost.
package scsstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/usersessions"
)

// Options configure a Store. They must be the same on every replica.
type Options struct {
	// Name is the name of the cache on the node. Each SessionManager needs its own. The default is
	// "scs".
	Name string
	// KeepDeleted is how long a deleted session is not stored again. It must be longer than any
	// request. The default is a minute, and the maximum 10 minutes.
	KeepDeleted time.Duration
	// Reserve is the part of each node's memory that other caches cannot take from the sessions: see
	// cluster.Options.Reserve. The default is 0.5. A negative value turns it off.
	Reserve float64
	// WriteTimeout is how long Commit and Delete may take while a replica hangs: see
	// cluster.Options.WriteTimeout. The default is 8 s. A negative value turns it off.
	WriteTimeout time.Duration
	// User names the user of a session: see UserFunc. Sessions, EndSessions and their like need it. With it,
	// each Commit decodes its session.
	User UserNamer
	// Codec decodes sessions for User. It must be the SessionManager's. The default is scs.GobCodec.
	Codec scs.Codec
}

// UserNamer names the user of a session. It is an interface so that Options can be compared.
type UserNamer interface {
	// UserOf returns the user of a session's values, or "" for nobody. Use an ID that never changes.
	UserOf(values map[string]any) string
}

// UserFunc makes a UserNamer of a function.
type UserFunc func(values map[string]any) string

// UserOf calls f.
func (f UserFunc) UserOf(values map[string]any) string { return f(values) }

// Store keeps sessions in the caches of all replicas.
type Store struct {
	c    *cluster.Cache[[]byte]
	seen *seen
	o    Options
	// These are nil without Options.User.
	byUser *cluster.Cache[[]byte] // the same cache, for listings
	held   *usersessions.Recent   // the tokens that were found or stored here
}

var (
	_ scs.CtxStore         = (*Store)(nil)
	_ scs.IterableStore    = (*Store)(nil)
	_ scs.IterableCtxStore = (*Store)(nil)
)

// New returns a store on a node. The caller still has to call the node's Leave.
func New(node *cluster.Node, o Options) (*Store, error) {
	if o.Name == "" {
		o.Name = "scs"
	}
	if o.KeepDeleted == 0 {
		o.KeepDeleted = time.Minute
	}
	if o.Codec == nil {
		o.Codec = scs.GobCodec{}
	}
	o.WriteTimeout = max(cmp.Or(o.WriteTimeout, 8*time.Second), 0)
	options := cluster.Options[[]byte]{KeepDeleted: o.KeepDeleted, Reserve: max(cmp.Or(o.Reserve, 0.5), 0), WriteTimeout: o.WriteTimeout}
	c, err := cluster.NewCache(node, o.Name, options)
	if err != nil {
		return nil, err
	}
	s := &Store{c: c, seen: newSeen(time.Now()), o: o}
	if o.User != nil {
		s.held, options.Tags, options.BackfillTags = usersessions.NewRecent(o.KeepDeleted), s.tagsOf, true
		if s.byUser, err = cluster.NewCache(node, o.Name, options); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// FindCtx returns the data of a session.
func (s *Store) FindCtx(ctx context.Context, token string) (b []byte, found bool, err error) {
	if !possible(token) {
		return nil, false, nil
	}
	b, err = s.c.Get(ctx, token)
	switch {
	case isMiss(err):
		return nil, false, nil
	case err != nil:
		return nil, false, err
	}
	s.found(token, time.Now())
	return b, true, nil
}

// isMiss reports whether an error says for certain that the cache has no such session.
func isMiss(err error) bool {
	return errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable)
}

// found notes that a request has a session, so that its Commit does not count as a login.
func (s *Store) found(token string, now time.Time) {
	s.seen.add(token, now)
	if s.held != nil {
		s.held.Add(token, now)
	}
}

// CommitCtx stores a session until expiry. If the session was deleted for certain, it stores nothing
// and returns nil. If the session is gone and may have been deleted, it returns cluster.ErrMaybeDeleted.
// If the tag of its user was invalidated within KeepDeleted, a new session gets cluster.ErrDeleted.
func (s *Store) CommitCtx(ctx context.Context, token string, b []byte, expiry time.Time) error {
	if s.o.User != nil {
		return s.commitTagged(ctx, token, b, expiry)
	}
	return s.set(ctx, token, b, lives(expiry))
}

func lives(expiry time.Time) cluster.SetOption {
	return cluster.TTL(max(time.Until(expiry), 1)) // 1: it has ended
}

// set stores a session that may be new.
func (s *Store) set(ctx context.Context, token string, b []byte, opts ...cluster.SetOption) error {
	known := s.seen.add(token, time.Now())
	err := s.c.Set(ctx, token, b, opts...)
	switch {
	case errors.Is(err, cluster.ErrMaybeDeleted):
		_, err = s.c.Update(ctx, token, func(_ []byte, found bool) ([]byte, error) {
			if known && !found { // only a token that scs has just made cannot have been deleted
				return nil, errGone
			}
			return b, nil
		}, opts...)
	case errors.Is(err, cluster.ErrDeleted) && s.o.User != nil:
		return s.refused(ctx, token)
	case errors.Is(err, cluster.ErrDeleted):
		return nil
	}
	return err
}

var errGone = fmt.Errorf("scsstore: the session is gone, and was not stored again: %w", cluster.ErrMaybeDeleted)

// DeleteCtx removes a session from all replicas, also if the client does not wait for it.
func (s *Store) DeleteCtx(ctx context.Context, token string) error {
	if !possible(token) { // a new session has no token yet
		return nil
	}
	s.seen.add(token, time.Now())
	return s.c.Delete(context.WithoutCancel(ctx), token)
}

// possible reports whether there can be a session with this token. Clients may send anything.
func possible(token string) bool { return token != "" && len(token) <= cluster.MaxKey }

// Find is FindCtx without a context.
func (s *Store) Find(token string) ([]byte, bool, error) {
	return s.FindCtx(context.Background(), token)
}

// Commit is CommitCtx without a context.
func (s *Store) Commit(token string, b []byte, expiry time.Time) error {
	return s.CommitCtx(context.Background(), token, b, expiry)
}

// Delete is DeleteCtx without a context.
func (s *Store) Delete(token string) error { return s.DeleteCtx(context.Background(), token) }
