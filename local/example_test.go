package local_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"text/template"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

func Example() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()

	prices := map[int64]int{7: 12} // the database
	products, err := local.New(node, "products", local.Options[int64, int]{
		Load: func(_ context.Context, id int64) (int, error) {
			price, ok := prices[id]
			if !ok {
				return 0, cluster.ErrNotFound
			}
			return price, nil
		},
	})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(products.Get(ctx, 7))

	change, err := node.BeginChange(ctx, products.ForKeys(7))
	if err != nil {
		log.Panic(err)
	}
	defer change.Rollback()
	commit := func(context.Context) error { // with a database, only tx.Commit
		prices[7] = 9
		return nil
	}
	fmt.Println(change.Commit(ctx, commit))
	fmt.Println(products.GetMany(ctx, []int64{7, 8}))
	// Output:
	// 12 <nil>
	// <nil>
	// map[7:9] <nil>
}

// Tokens are renewed in the background, and never served after their expiry. Prices are checked against their source.
func ExampleOptions() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()

	type token struct{ Expires time.Time }
	tokens, err := local.New(node, "tokens", local.Options[string, token]{
		Load:  func(context.Context, string) (token, error) { return token{time.Now().Add(10 * time.Minute)}, nil },
		Fresh: 5 * time.Minute,
		TTLOf: func(_ string, t token) time.Duration { return time.Until(t.Expires) },
	})
	if err != nil {
		log.Panic(err)
	}
	t, err := tokens.Get(ctx, "payments")
	fmt.Println(t.Expires.After(time.Now()), err)

	prices, err := local.New(node, "prices", local.Options[int64, int]{
		Load: func(context.Context, int64) (int, error) { return 12, nil },
		Verify: func(id int64, cached, loaded int) bool {
			if cached != loaded {
				log.Printf("the price of %d has changed without an invalidation", id)
			}
			return cached == loaded
		},
	})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(prices.Get(ctx, 7))
	// Output:
	// true <nil>
	// 12 <nil>
}

// A writer cannot know which pages of a list are cached, so it names their tag.
func ExampleCache_ForTags() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()

	type page struct {
		Category string
		Number   int
	}
	teas := []string{"Assam"} // the database
	lists, err := local.New(node, "lists", local.Options[page, []string]{
		Load:    func(context.Context, page) ([]string, error) { return teas, nil },
		KeyTags: func(p page) []string { return []string{"category:" + p.Category} },
	})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(lists.Get(ctx, page{"tea", 1}))

	commit := func(context.Context) error {
		teas = []string{"Assam", "Sencha"}
		return nil
	}
	fmt.Println(node.Change(ctx, commit, lists.ForTags("category:tea")))
	fmt.Println(lists.Get(ctx, page{"tea", 1}))
	// Output:
	// [Assam] <nil>
	// <nil>
	// [Assam Sencha] <nil>
}

// The query stays at the place of the call, so the cache needs no loader.
func ExampleCache_GetOrLoad() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()

	names, err := local.New(node, "names", local.Options[int64, string]{})
	if err != nil {
		log.Panic(err)
	}
	db := map[int64]string{42: "Ada"}
	nameOf := func(id int64) (string, error) {
		return names.GetOrLoad(ctx, id, func(context.Context) (string, error) {
			fmt.Println("query")
			return db[id], nil
		})
	}
	fmt.Println(nameOf(42))
	fmt.Println(nameOf(42))

	db[42] = "Grace"
	fmt.Println(names.Delete(ctx, 42))
	fmt.Println(nameOf(42))
	// Output:
	// query
	// Ada <nil>
	// Ada <nil>
	// <nil>
	// query
	// Grace <nil>
}

// A template is not plain data, so the cache cannot copy it. It is safe for concurrent use, so callers can share it.
func ExampleShare() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()

	texts := map[string]string{"welcome": "Hello, {{.}}!"} // the database
	templates, err := local.New(node, "templates", local.Options[string, *template.Template]{
		Load: func(_ context.Context, name string) (*template.Template, error) {
			return template.New(name).Parse(texts[name])
		},
		Clone: local.Share[*template.Template],
	})
	if err != nil {
		log.Panic(err)
	}
	welcome, err := templates.Get(ctx, "welcome")
	if err != nil {
		log.Panic(err)
	}
	if err := welcome.Execute(os.Stdout, "Ada"); err != nil {
		log.Panic(err)
	}
	// Output: Hello, Ada!
}
