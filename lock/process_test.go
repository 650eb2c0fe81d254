//go:build unix

package lock

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 3 && os.Args[1] == "contend" {
		contend(os.Args[2], os.Args[3], os.Args[4:])
		return
	}
	harness.Main(m)
}

// contend is a process with a node and ten contenders. It ends with its input.
func contend(name, url string, join []string) {
	ctx := context.Background()
	// With a copy on each node and a quorum, the promises hold even if a busy machine stalls a second process.
	node, err := cluster.Start(ctx, cluster.Config{Name: name, Join: join, Backups: 2, Fence: 2})
	if err != nil {
		log.Fatal(err)
	}
	locks, err := New(node, Options{TTL: 2 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(node.GossipAddr())
	call := func(path string, token int64, value int) int {
		res, err := http.Post(fmt.Sprintf("%s/%s?name=%s&token=%d&value=%d", url, path, name, token, value), "", nil)
		if err != nil {
			log.Fatal(err)
		}
		defer res.Body.Close()
		text, _ := io.ReadAll(res.Body)
		answer, _ := strconv.Atoi(string(text))
		return answer
	}
	for range 10 {
		go func() {
			for {
				k, err := locks.Lock(ctx, "counter")
				if err != nil {
					log.Fatal(err)
				}
				value := call("read", k.Token(), 0)
				time.Sleep(20 * time.Millisecond)
				if (value < 0 || call("write", k.Token(), value+1) < 0) && k.Context().Err() == nil {
					call("overlap", 0, 0)
				}
				_ = k.Unlock(ctx) // it may be lost
			}
		}()
	}
	go func() {
		for range time.Tick(200 * time.Millisecond) {
			if s := node.Stats(); s.Backups == 2 {
				call("slots", 0, s.SlotsBackedUp)
			}
		}
	}()
	_, _ = io.Copy(io.Discard, os.Stdin)
}
