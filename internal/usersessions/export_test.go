//go:build long

package usersessions

import "context"

// WithNotices lets a test decide how long a call runs, and how it ends.
func (s *Sliding) WithNotices(ctx context.Context, user string, end func() error) error {
	return s.withNotices(ctx, user, nil, end)
}
