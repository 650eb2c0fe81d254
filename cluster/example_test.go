package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/peercache/peercache/cluster"
)

// Two replicas, both in this process. What one writes, the other reads. What one deletes is gone
// on both.
func Example() {
	ctx := context.Background()
	a, err := cluster.Start(ctx, cluster.Config{Name: "a"})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := a.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	b, err := cluster.Start(ctx, cluster.Config{Name: "b", Join: []string{a.GossipAddr()}})
	if err != nil {
		log.Panic(err)
	}
	defer func() {
		if err := b.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()

	type user struct{ Name string }
	onA, err := cluster.NewCache(a, "users", cluster.Options[user]{TTL: time.Hour})
	if err != nil {
		log.Panic(err)
	}
	onB, err := cluster.NewCache(b, "users", cluster.Options[user]{TTL: time.Hour})
	if err != nil {
		log.Panic(err)
	}

	if err := onA.Set(ctx, "42", user{"Ada"}); err != nil {
		log.Panic(err)
	}
	u, err := onB.Get(ctx, "42")
	fmt.Println(u.Name, err)

	if err := onB.Delete(ctx, "42"); err != nil {
		log.Panic(err)
	}
	_, err = onA.Get(ctx, "42")
	fmt.Println(errors.Is(err, cluster.ErrNotFound))
	// Output:
	// Ada <nil>
	// true
}

// open starts a node and opens a cache on it, as the first example does. The examples below have
// one replica. With more of them they do the same.
func open[V any](name string, o cluster.Options[V]) (*cluster.Cache[V], func()) {
	return openWith(cluster.NewCache[V], name, o)
}

// openLoading is open for a cache with a loader.
func openLoading[V any](name string, o cluster.Options[V]) (*cluster.Cache[V], func()) {
	return openWith(cluster.NewLoadingCache[V], name, o)
}

type constructor[V any] func(*cluster.Node, string, cluster.Options[V]) (*cluster.Cache[V], error)

func openWith[V any](newCache constructor[V], name string, o cluster.Options[V]) (*cluster.Cache[V], func()) {
	node, err := cluster.Start(context.Background(), cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	leave := func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}
	c, err := newCache(node, name, o)
	if err != nil {
		leave()
		log.Panic(err)
	}
	return c, leave
}

// With Load the cache gets what it does not have. However many callers wait for a key, on all
// replicas, the database is asked once.
func ExampleOptions_load() {
	ctx := context.Background()
	names, end := openLoading("names", cluster.Options[string]{
		Load: func(_ context.Context, id string) (string, error) {
			if id == "nobody" {
				return "", cluster.ErrNotFound
			}
			return "the name of " + id, nil // from the database
		},
	})
	defer end()
	for _, id := range []string{"42", "42", "nobody"} {
		item, err := names.Read(ctx, id)
		fmt.Printf("%q %v %v\n", item.Value, item.Source, err)
	}
	// Output:
	// "the name of 42" loaded <nil>
	// "the name of 42" owned <nil>
	// "" none cluster: not found
}

// Readers do not wait for a new price. They get the old one while the cache loads it.
func ExampleOptions_fresh() {
	ctx := context.Background()
	price := 10
	asked := make(chan bool) // the shop's database answers when this says so
	prices, end := openLoading("prices", cluster.Options[int]{
		TTL:   time.Hour,             // an older price is worse than none
		Fresh: 10 * time.Millisecond, // in a real shop: a minute
		Load: func(context.Context, string) (int, error) {
			<-asked
			price++
			return price, nil
		},
	})
	defer end()
	go func() { asked <- true }()
	fmt.Println(prices.Get(ctx, "shoes"))
	time.Sleep(20 * time.Millisecond)
	fmt.Println(prices.Get(ctx, "shoes")) // the database is still busy with the new price
	close(asked)
	for now := 11; now == 11; {
		now, _ = prices.Get(ctx, "shoes")
	}
	fmt.Println("then the new one")
	// Output:
	// 11 <nil>
	// 11 <nil>
	// then the new one
}

// LoadMany gets all missing values with one query.
func ExampleCache_GetMany() {
	names, end := openLoading("names", cluster.Options[string]{
		LoadMany: func(_ context.Context, ids []string) (map[string]string, error) {
			fmt.Println("one query for", len(ids), "names")
			return map[string]string{"1": "Ada", "2": "Grace"}, nil
		},
	})
	defer end()
	for range 2 {
		fmt.Println(names.GetMany(context.Background(), []string{"1", "2"}))
	}
	// Output:
	// one query for 2 names
	// map[1:Ada 2:Grace] <nil>
	// map[1:Ada 2:Grace] <nil>
}

// A loader for one call can use what that call knows: here the reader's language.
func ExampleCache_GetOrLoad() {
	render := func(name, language string) (string, error) { return "the " + name + " page in " + language, nil }
	pages, end := openLoading("pages", cluster.Options[string]{
		Load: func(_ context.Context, key string) (string, error) { // Get has only the key
			name, language, _ := strings.Cut(key, "/")
			return render(name, language)
		},
	})
	defer end()
	language := "en"
	page, err := pages.GetOrLoad(context.Background(), "home/"+language, func(context.Context) (string, error) {
		return render("home", language)
	})
	fmt.Println(page, err)
	// Output: the home page in en <nil>
}

// Two people open the same profile and change it. The second one is told, and does not
// overwrite what the first one has saved.
func ExampleCache_SetIf() {
	type profile struct{ Name, Town string }
	ctx := context.Background()
	profiles, end := open("profiles", cluster.Options[profile]{})
	defer end()
	if err := profiles.Set(ctx, "42", profile{"Ada", "London"}); err != nil {
		log.Panic(err)
	}

	first, _ := profiles.Read(ctx, "42")
	second, _ := profiles.Read(ctx, "42")
	fmt.Println(profiles.SetIf(ctx, "42", profile{"Ada", "Turin"}, first.Version))
	err := profiles.SetIf(ctx, "42", profile{"Ada King", "London"}, second.Version)
	fmt.Println(errors.Is(err, cluster.ErrChanged))
	fmt.Println(profiles.Get(ctx, "42"))
	// Output:
	// <nil>
	// true
	// {Ada Turin} <nil>
}

// Every replica wants to send the daily report, and one does. The zero Version means that the
// key must have no value.
func ExampleCache_SetIf_once() {
	ctx := context.Background()
	jobs, end := open("jobs", cluster.Options[string]{TTL: 24 * time.Hour})
	defer end()
	for _, replica := range []string{"a", "b", "c"} {
		err := jobs.SetIf(ctx, "report of 2026-12-18", replica, cluster.Version{})
		switch {
		case err == nil:
			fmt.Println(replica, "sends the report")
		case errors.Is(err, cluster.ErrChanged):
			fmt.Println(replica, "has nothing to do")
		}
	}
	// Output:
	// a sends the report
	// b has nothing to do
	// c has nothing to do
}

// Update repeats the change if somebody else was faster. So none is lost.
func ExampleCache_Update() {
	ctx := context.Background()
	carts, end := open("carts", cluster.Options[[]string]{TTL: time.Hour})
	defer end()
	for _, article := range []string{"shoes", "hat"} {
		_, err := carts.Update(ctx, "42", func(old []string, _ bool) ([]string, error) {
			return append(old, article), nil
		})
		if err != nil {
			log.Panic(err)
		}
	}
	fmt.Println(carts.Get(ctx, "42"))
	// Output: [shoes hat] <nil>
}

// A session lives for half an hour after its last request.
func ExampleCache_Touch() {
	ctx := context.Background()
	const idle = 30 * time.Minute
	sessions, end := open("sessions", cluster.Options[string]{TTL: idle})
	defer end()
	if err := sessions.Set(ctx, "token", "Ada", cluster.TTL(10*time.Minute)); err != nil {
		log.Panic(err)
	}

	session, err := sessions.Read(ctx, "token")
	if err == nil && time.Until(session.Expires) < idle/2 { // a Touch is a write, so not at every request
		err = sessions.Touch(ctx, "token", idle)
	}
	fmt.Println(session.Value, err)
	session, _ = sessions.Read(ctx, "token")
	fmt.Println(time.Until(session.Expires).Round(time.Minute))
	// Output:
	// Ada <nil>
	// 30m0s
}

// A user logs out while another request of the same session runs. That request cannot bring the
// session back.
func ExampleOptions_keepDeleted() {
	ctx := context.Background()
	sessions, end := open("sessions", cluster.Options[string]{TTL: time.Hour, KeepDeleted: 10 * time.Minute})
	defer end()
	if err := sessions.Set(ctx, "token", "Ada"); err != nil {
		log.Panic(err)
	}

	session, _ := sessions.Get(ctx, "token") // the slow request begins
	fmt.Println("logout:", sessions.Delete(ctx, "token"))
	err := sessions.Set(ctx, "token", session+", 3 articles") // the slow request ends
	fmt.Println("late write:", err)
	_, err = sessions.Get(ctx, "token")
	fmt.Println("session:", err)
	// Output:
	// logout: <nil>
	// late write: cluster: the key or one of its tags was deleted a short time ago
	// session: cluster: not found
}

// A user changes the password. That ends all sessions of this user, on all devices.
func ExampleCache_InvalidateTags() {
	ctx := context.Background()
	sessions, end := open("sessions", cluster.Options[string]{TTL: time.Hour})
	defer end()
	for token, user := range map[string]string{"phone": "42", "laptop": "42", "tablet": "43"} {
		if err := sessions.Set(ctx, token, "user "+user, cluster.Tags("user:"+user)); err != nil {
			log.Panic(err)
		}
	}
	fmt.Println(sessions.InvalidateTags(ctx, "user:42"))
	fmt.Println(sessions.GetMany(ctx, []string{"phone", "laptop", "tablet"}))
	// Output:
	// <nil>
	// map[tablet:user 43] <nil>
}

// The views of a page, counted over all replicas.
func ExampleAdd() {
	ctx := context.Background()
	views, end := open("views", cluster.Options[int]{TTL: time.Hour})
	defer end()
	for range 3 {
		fmt.Println(cluster.Add(ctx, views, "/tea", 1))
	}
	// Output:
	// 1 <nil>
	// 2 <nil>
	// 3 <nil>
}

// The error names the members that did not answer in time. The work goes on.
func ExamplePartialError() {
	err := error(&cluster.PartialError{Members: []string{"n2"}})
	var partial *cluster.PartialError
	if errors.As(err, &partial) {
		fmt.Println("still to confirm:", partial.Members)
	}
	// Output: still to confirm: [n2]
}
