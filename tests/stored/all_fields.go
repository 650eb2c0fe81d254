// Since v0.7.0.

package main

import (
	"context"

	"github.com/peercache/peercache/cluster"
)

func init() { writers = append(writers, writeAllFields) }

// account has a field that JSON leaves out, and AllFields keeps.
type account struct {
	Profile value
	Hash    string `json:"-"`
}

func openAccounts(n *cluster.Node) (*cluster.Cache[account], error) {
	return cluster.NewCache(n, "accounts", cluster.Options[account]{TTL: ttl, Codec: cluster.AllFields[account]()})
}

func writeAllFields(ctx context.Context, n *cluster.Node, _ *manifest) error {
	c, err := openAccounts(n)
	if err != nil {
		return err
	}
	return c.Set(ctx, "ada", account{valueOf("ada"), "hash"})
}
