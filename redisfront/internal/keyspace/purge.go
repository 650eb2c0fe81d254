package keyspace

import (
	"context"
	"slices"
)

// Purge deletes the keys of a space for which old returns true.
func (d Database) Purge(ctx context.Context, s *Space, old func(key []byte) bool) error {
	for cursor := uint64(0); ; {
		page, next, err := s.Cache.KeysPage(ctx, cursor, 0)
		if err != nil {
			return err
		}
		page = slices.DeleteFunc(page, func(inner string) bool {
			key := s.outer(inner)
			return d.Find(key) != s || !old(key)
		})
		if len(page) > 0 {
			err = s.Cache.Delete(ctx, page...)
		}
		if cursor = next; err != nil || next == 0 {
			return err
		}
	}
}
