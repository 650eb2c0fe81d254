package scsstore

import "context"

// pageSize is how many sessions AllCtx reads at a time. Each page has its own RequestTimeout.
const pageSize = 256

// AllCtx returns the data of all sessions on all replicas, by token. It has every session that exists
// throughout the call. If it cannot list or read them all, it returns an error and no session.
func (s *Store) AllCtx(ctx context.Context) (map[string][]byte, error) {
	all := make(map[string][]byte)
	for cursor := uint64(0); ; {
		tokens, next, err := s.c.KeysPage(ctx, cursor, pageSize)
		if err != nil {
			return nil, err
		}
		sessions, err := s.c.GetMany(ctx, tokens)
		if err != nil {
			return nil, err
		}
		for token, b := range sessions {
			s.sessions.Hold(ctx, token)
			all[token] = b
		}
		if cursor = next; cursor == 0 {
			return all, nil
		}
	}
}

// All is AllCtx without a context.
func (s *Store) All() (map[string][]byte, error) { return s.AllCtx(context.Background()) }
