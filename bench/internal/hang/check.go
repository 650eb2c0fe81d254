package hang

import (
	"errors"
	"fmt"
	"slices"

	"github.com/peercache/peercache/bench/internal/product"
)

// Checked is what has become of the sessions that a replica has stored and ended.
type Checked struct {
	Entries int `json:"entries"` // that must be there
	Lost    int `json:"lost"`    // of these
	// Stale counts the stale reads since the start, and the sessions that were found after their logout.
	Stale int `json:"stale"`
}

// check waits until the cluster is whole again, and then reads the replica's sessions.
func (r *replica) check(struct{}) (c Checked, _ error) {
	if err := product.BackedUp(r.ctx, r.node, r.Replicas); err != nil {
		return c, err
	}
	stored := slices.Concat(r.tokens(r.Index, read), r.confirmed[login])
	kept, err := r.countFound(stored)
	if err != nil {
		return c, fmt.Errorf("after a login: %w", err)
	}
	revived, err := r.countFound(r.confirmed[logout])
	if err != nil {
		return c, fmt.Errorf("after a logout: %w", err)
	}
	return Checked{Entries: len(stored), Lost: len(stored) - kept, Stale: int(r.shared.stale.Load()) + revived}, nil
}

func (r *replica) countFound(tokens []string) (found int, _ error) {
	for _, token := range tokens {
		err := r.find(token)
		if errors.Is(err, errMiss) {
			continue
		}
		if err != nil {
			return 0, err
		}
		found++
	}
	return found, nil
}
