package cluster_test

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster"
)

func ExampleCache_SetMany() {
	ctx := context.Background()
	prices, end := open("prices", cluster.Options[int]{})
	defer end()
	writes := []cluster.Write[int]{
		{Key: "apple", Value: 3},
		{Key: "", Value: 4},
		{Key: "pear", Value: 5, Options: []cluster.SetOption{cluster.TTL(time.Hour)}},
	}
	if err := prices.SetMany(ctx, writes); err != nil {
		for _, w := range writes {
			fmt.Println(w.Value, w.Err)
		}
	}
	// Output:
	// 3 <nil>
	// 4 cluster: the key is empty
	// 5 <nil>
}
