package allfields

import (
	"errors"
	"slices"
)

// role is an enum. Its marshaler panics for a number that is no constant.
type role uint8

const (
	guest role = iota
	admin
	viewer
)

var roles = []string{"guest", "admin", "viewer"}

func (r role) MarshalText() ([]byte, error) { return []byte(roles[r]), nil }

func (r *role) UnmarshalText(b []byte) error {
	index := slices.Index(roles, string(b))
	if index < 0 {
		return errors.New("no such role")
	}
	*r = role(index)
	return nil
}
