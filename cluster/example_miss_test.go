package cluster_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/cluster"
)

func ExampleIsMiss() {
	done, end := open("jobs-done", cluster.Options[bool]{})
	defer end()

	_, err := done.Get(context.Background(), "report")
	fmt.Println(cluster.IsMiss(err))

	err = errors.Join(cluster.ErrNotFound, cluster.ErrUnavailable) // as from a node without its quorum
	fmt.Println(cluster.IsMiss(err))
	// Output:
	// true
	// false
}
