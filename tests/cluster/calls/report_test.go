package calls

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strconv"

	"github.com/peercache/peercache/cluster"
)

func ExampleCache_CountUndecodable() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Leave(ctx)
	stock, err := cluster.NewCache(node, "stock", cluster.Options[string]{})
	if err == nil {
		err = stock.Set(ctx, "tea", "plenty")
	}
	if err != nil {
		log.Fatal(err)
	}

	if text, err := stock.Get(ctx, "tea"); err == nil {
		if _, err := strconv.Atoi(text); err != nil {
			stock.CountUndecodable(errors.New("the stock is not a number")) // err has the value in its text
		}
	}
	fmt.Println(stock.Stats().Undecodable)
	// Output: 1
}

func ExampleCache_CountRefused() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Leave(ctx)
	carts, err := cluster.NewCache(node, "carts", cluster.Options[string]{})
	if err == nil {
		err = carts.Delete(ctx, "ada")
	}
	if err != nil {
		log.Fatal(err)
	}

	if item, _ := carts.Read(ctx, "ada"); item.Deleted { // so a late change of the cart is dropped
		carts.CountRefused(cluster.ErrDeleted)
	}
	fmt.Println(carts.Stats().RefusedDeleted)
	// Output: 1
}
