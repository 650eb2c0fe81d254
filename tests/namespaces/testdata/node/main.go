// Command node runs one node for the tests with network namespaces. Its argument is a
// cluster.Config in JSON. It answers each line of its input with one line, and logs to standard
// error.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/peercache/peercache/cluster"
)

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Println(err)
	}
}

func run(ctx context.Context) error {
	cfg := cluster.Config{Logger: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	if err := json.Unmarshal([]byte(os.Args[1]), &cfg); err != nil {
		return err
	}
	n, err := cluster.Start(ctx, cfg)
	if err != nil {
		return err
	}
	c, err := cluster.NewCache(n, "c", cluster.Options[string]{})
	if err != nil {
		return err
	}
	fmt.Println(n.GossipAddr(), n.PeerAddr())
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch command, key, _ := strings.Cut(lines.Text(), " "); command {
		case "ready":
			fmt.Println(n.Ready())
		case "owners":
			owners := make(map[string]bool)
			for i := range 1000 {
				owners[n.Where("c", fmt.Sprint(i)).Owner] = true
			}
			fmt.Println(len(owners))
		case "set":
			fmt.Println(c.Set(ctx, key, "value"))
		case "set-long":
			fmt.Println(c.Set(ctx, key, strings.Repeat("long ", 1000)))
		case "get":
			_, err := c.Get(ctx, key)
			fmt.Println(err)
		case "delete":
			fmt.Println(c.Delete(ctx, key))
		}
	}
	return n.Close()
}
