package scsstore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// withManagers runs f with three managers, each with a store of its own.
func withManagers(t *testing.T, f func(customers, staff, partners replica)) {
	// Each manager needs its own key in the context, which only scs.New gives it. That
	// starts a goroutine, so it precedes the bubble.
	managers := []*scs.SessionManager{scs.New(), scs.New(), scs.New()}
	harness.Virtual(t, func(t *harness.Bubble) {
		node := harness.StartNodes(t, 1, nil)[0]
		var all []replica
		for i, name := range []string{"customers", "staff", "partners"} {
			store, err := New(node, Options{Name: name, UserKey: "user", Reserve: 0.2})
			managers[i].Store = store
			all = append(all, replica{managers[i], t.T, store})
			all[i].must(err)
		}
		f(all[0], all[1], all[2])
	})
}

// served returns a context as net/http makes it for one request.
func (r replica) served() context.Context {
	ctx, end := context.WithCancel(newRequest(context.Background()))
	r.t.Cleanup(end)
	return ctx
}

// A renewal moves ada's session from a token to another one. It returns the context that its handler has, and the one with
// which the middleware commits.
type renewal func(r replica, token string) (handler, middleware context.Context)

// renewals returns all ways of renewing. begin returns the context of a new request.
func renewals(begin func() context.Context, staff, partners replica) map[string]renewal {
	// nested loads the session between those of other managers.
	nested := func(outer, inner []replica) renewal {
		return func(r replica, token string) (context.Context, context.Context) {
			load := func(ctx context.Context, others []replica) context.Context {
				for _, other := range others {
					ctx = other.loadWith(ctx, other.login("", "bob"))
				}
				return ctx
			}
			own := r.loadWith(load(begin(), outer), token)
			handler := load(own, inner)
			r.must(r.RenewToken(handler))
			return handler, own
		}
	}
	// single loads the session that own returns, and calls renew.
	single := func(own func(r replica, token string) string, renew func(r replica, ctx context.Context, token string) error) renewal {
		return func(r replica, token string) (context.Context, context.Context) {
			ctx := r.loadWith(begin(), own(r, token))
			r.must(renew(r, ctx, token))
			return ctx, ctx
		}
	}
	same := func(_ replica, token string) string { return token }
	none := func(replica, string) string { return "" }
	guest := func(r replica, _ string) string { return r.login("", "") }
	merge := func(r replica, ctx context.Context, token string) error { return r.MergeSession(ctx, token) }
	return map[string]renewal{
		"RenewToken":                   nested(nil, nil),
		"the inner of two managers":    nested([]replica{staff}, nil),
		"the outer of two managers":    nested(nil, []replica{staff}),
		"the middle of three managers": nested([]replica{staff}, []replica{partners}),
		"the outer of three managers":  nested(nil, []replica{staff, partners}),
		"the outer manager commits in the handler": func(r replica, token string) (context.Context, context.Context) {
			handler, _ := nested(nil, []replica{staff})(r, token)
			return handler, handler
		},
		"RenewToken twice": single(same, func(r replica, ctx context.Context, _ string) error {
			return errors.Join(r.RenewToken(ctx), r.RenewToken(ctx))
		}),
		"RenewLocalToken": single(same, func(r replica, ctx context.Context, _ string) error {
			return r.store.RenewLocalToken(ctx, r.SessionManager)
		}),
		"Destroy and Put": single(same, func(r replica, ctx context.Context, _ string) error {
			defer r.Put(ctx, "user", "ada")
			return r.Destroy(ctx)
		}),
		"MergeSession into a new session":     single(none, merge),
		"MergeSession into a guest's session": single(guest, merge),
		"MergeSession and RenewToken": single(guest, func(r replica, ctx context.Context, token string) error {
			return errors.Join(r.MergeSession(ctx, token), r.RenewToken(ctx))
		}),
		"MergeSession of the outer manager": func(r replica, token string) (context.Context, context.Context) {
			own := r.loadWith(begin(), "")
			handler := staff.loadWith(own, "")
			r.must(r.MergeSession(handler, token))
			return handler, own
		},
	}
}

func TestNoWayOfRenewingOutlivesEndSessions(t *testing.T) {
	withManagers(t, func(r, staff, partners replica) {
		t.Log("under net/http")
		r.checkRenewals(renewals(r.served, staff, partners))
		t.Log("without a server")
		r.checkRenewals(renewals(r.t.Context, staff, partners))
	})
}

func (r replica) checkRenewals(ways map[string]renewal) {
	for _, name := range slices.Sorted(maps.Keys(ways)) {
		for _, ender := range []string{"nobody", "the handler", "another request"} {
			r.must(r.store.EndSessions(r.served(), "ada"))
			handler, middleware := ways[name](r, r.login("", "ada"))
			var wantErr error
			wantSessions := 1
			switch ender {
			case "the handler":
				r.must(r.store.EndSessions(handler, "ada"))
			case "another request":
				r.must(r.store.EndSessions(r.served(), "ada"))
				wantErr, wantSessions = cluster.ErrDeleted, 0
			}
			_, _, err := r.Commit(middleware)
			list, listErr := r.store.Sessions(r.served(), "ada", "")
			r.must(listErr)
			if !errors.Is(err, wantErr) || len(list) != wantSessions {
				r.t.Errorf("%s, while %s ends the sessions: %d sessions, error %v", name, ender, len(list), err)
			}
		}
	}
}

// These programs log a user in with a context that has seen an earlier session of that user. None is a renewal.
func TestLoginsWithAUsedContextHold(t *testing.T) {
	withManagers(t, func(r, staff, _ replica) {
		t.Log("a socket or a test reads a session, which is then ended")
		for _, shared := range []context.Context{r.served(), r.t.Context()} {
			r.loadWith(shared, r.login("", "ada"))
			r.must(r.store.EndSessions(context.Background(), "ada"))
			r.want(r.commitUser(r.loadWith(shared, ""), "ada"), "ada")
		}

		t.Log("a worker logs in and out under one token")
		worker, token := r.served(), r.login("", "ada")
		for _, user := range []string{"", "ada", "", "bob", "", "ada"} {
			r.commitUser(r.loadWith(worker, token), user)
			r.want(token, user)
		}

		t.Log("a socket behind another manager logs out and in")
		socket := staff.loadWith(r.served(), staff.login("", "bob"))
		r.must(r.Destroy(r.loadWith(socket, r.login("", "ada"))))
		r.must(r.store.EndSessions(context.Background(), "ada"))
		r.want(r.commitUser(r.loadWith(socket, ""), "ada"), "ada")

		t.Log("a sign-up commits twice")
		signUp := r.loadWith(r.served(), r.login("", ""))
		r.must(r.RenewToken(signUp))
		r.commitUser(signUp, "")
		r.must(r.store.EndSessions(context.Background(), "ada"))
		r.want(r.commitUser(signUp, "ada"), "ada")
	})
}
