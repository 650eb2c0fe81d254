package main

import (
	"context"

	"github.com/peercache/peercache/cluster"
)

// The upgrades leave this file out of a release that has no Node.Change.

func init() {
	allFields = cluster.AllFields[account]()
	changeTags = func(ctx context.Context, node *cluster.Node, rows *cluster.Cache[account], commit commitFunc, tags []string) error {
		return node.Change(ctx, commit, rows.ForTags(tags...))
	}
}
