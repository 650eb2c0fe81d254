package node

import (
	"context"
	"errors"
	"slices"
)

var errDiscoverHangs = errors.New("the function has not returned")

// discoverer wraps Config.Discover for gossip, or returns nil if there is none. The wrapper returns when its context ends,
// recovers panics, and runs only one call of the application's function at a time.
func (n *Node) discoverer() func(ctx context.Context, self string) ([]string, error) {
	if n.Config.Discover == nil {
		return nil
	}
	type result struct {
		entries []string
		err     error
	}
	running := make(chan struct{}, 1)
	return func(ctx context.Context, self string) ([]string, error) {
		select {
		case running <- struct{}{}:
		case <-ctx.Done():
			return nil, errDiscoverHangs
		}
		done := make(chan result, 1)
		go func() { // ends with the application's function
			var r result
			r.err = n.callbacks.Call("Discover", func() error {
				entries, err := n.Config.Discover(ctx, self)
				r.entries = slices.Clone(entries)
				return err
			})
			<-running
			done <- r
		}()
		select {
		case r := <-done:
			return r.entries, r.err
		case <-ctx.Done():
			return nil, errDiscoverHangs
		}
	}
}
