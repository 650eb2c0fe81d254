package session

import "context"

// WaitEnd returns nil once the cache has no session with this token: after a Delete or a Clear on any replica,
// or when it has expired or was evicted. The shop's database says whether the user is signed out. A Set does
// not end the call, and nor does a replica that fails. The errors are ErrNoToken and those of cluster.Cache.Wait.
func (c *Cluster) WaitEnd(ctx context.Context, token string) (err error) {
	if token == "" {
		return ErrNoToken
	}
	for _, err = range c.c.Watch(ctx, token) {
		if isMiss(err) {
			return nil
		}
	}
	return wrap("wait", err)
}
