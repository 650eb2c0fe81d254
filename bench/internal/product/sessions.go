package product

import (
	"context"
	"encoding/json"

	"github.com/bytedance/sonic"

	"github.com/peercache/peercache/bench/internal/load"
)

// FastJSON is false where sonic falls back to encoding/json: it supports amd64, arm64 and the releases of Go that it knows.
const FastJSON = sonic.APIKind != sonic.UseStdJSON

// Sessions are calls with values that the application can use as they are.
type Sessions struct {
	Get    func(ctx context.Context, token string) (*load.Session, error)
	Set    func(ctx context.Context, s *load.Session) error
	Delete func(ctx context.Context, token string) error
}

// openNoCache answers at once and keeps nothing. It shows what making the calls costs.
func openNoCache(context.Context, Place, []json.RawMessage) (*Part, error) {
	return &Part{Sessions: &Sessions{
		Get:    func(_ context.Context, token string) (*load.Session, error) { return &load.Session{Token: token}, nil },
		Set:    func(context.Context, *load.Session) error { return nil },
		Delete: func(context.Context, string) error { return nil },
	}}, nil
}

// Typed returns the part's sessions: its own, or those that are made of its
// bytes as an application would do it.
func (p *Part) Typed() *Sessions {
	if p.Sessions != nil {
		return p.Sessions
	}
	return &Sessions{
		Get: func(ctx context.Context, token string) (*load.Session, error) {
			b, err := p.Get(ctx, token)
			if err != nil {
				return nil, err
			}
			var s load.Session
			if err := sonic.ConfigFastest.Unmarshal(b, &s); err != nil {
				return nil, err
			}
			return &s, nil
		},
		Set: func(ctx context.Context, s *load.Session) error {
			b, err := sonic.ConfigFastest.Marshal(s)
			if err != nil {
				return err
			}
			return p.Set(ctx, s.Token, b)
		},
		Delete: p.Delete,
	}
}
