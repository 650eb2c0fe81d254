package member

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
)

// Kinds of work.
const (
	Sessions  = "sessions"  // 95 of 100 get, 4 set, 1 delete
	Catalogue = "catalogue" // 999 of 1,000 get
	Pages     = "pages"     // a request through scs
	Service   = "service"   // a request to the service in the project's README
)

// Work says which calls to make.
type Work struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	Keys int    `json:"keys"`
	// Share is which of all processes this is, with Sessions: it fills its part.
	Share int `json:"share,omitempty"`
	Of    int `json:"of,omitempty"`
	// Ledger is the file in which all processes record their writes, with Sessions.
	Ledger string `json:"ledger,omitempty"`
	// Apart times reads and writes apart, with Sessions. That takes a lock for each call.
	Apart bool `json:"apart,omitempty"`
	// Sticky lets each process use only its share of the keys.
	Sticky bool `json:"sticky,omitempty"`
	// NewTokens gives a user a new token after a logout, because a session store refuses the old one.
	NewTokens bool `json:"new_tokens,omitempty"`
	// LocalTokens gives each login a token that its process owns.
	LocalTokens bool `json:"local_tokens,omitempty"`
	// Filled says that earlier processes have stored the sessions.
	Filled bool `json:"filled,omitempty"`
	// IdleTimeout is that of scs, with Pages.
	IdleTimeout time.Duration `json:"idle_timeout,omitempty"`
}

func (w Work) shareSize() int { return (w.Keys - w.Share + w.Of - 1) / w.Of }

func (w Work) eachOfShare(f func(key int) error) error {
	return load.Each(w.shareSize(), func(i int) error { return f(w.Share + i*w.Of) })
}

// draws returns the keys of this process's calls, by Zipf's law unless they go to a Service.
func (w Work) draws() []uint32 {
	count := max(1<<20, 10*w.Keys)
	if w.Kind == Service {
		return evenDraws(w.Keys, count)
	}
	if !w.Sticky {
		return load.ZipfDraws(w.Keys, count, 1)
	}
	keys := load.ZipfDraws(w.shareSize(), count, 1)
	for i, drawn := range keys {
		keys[i] = uint32(w.Share + int(drawn)*w.Of)
	}
	return keys
}

// work is calls that are ready to be made.
type work struct {
	readAll func() error // fills the process's copies
	call    load.Call
	after   func(*load.Outcome)
	pages   http.Handler // nil unless the calls are page views
}

func newWork(ctx context.Context, p *product.Part, w Work) (*work, error) {
	switch w.Kind {
	case Pages:
		return newPages(p, w)
	case Service:
		return newService(ctx, p, w)
	case Sessions, Catalogue:
		return newSessions(ctx, p, w)
	}
	return nil, fmt.Errorf("there is no work %q", w.Kind)
}

var errNone = errors.New("the product cannot do that")
