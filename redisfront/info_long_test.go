//go:build long

package redisfront

import (
	"fmt"
	"sync"
	"testing"
)

func TestInfoCountsTheKeysOfTheCluster(t *testing.T) {
	var clients []*client
	for _, node := range startNodes(t, 3) {
		f := serve(t, node, patterns(t, "p:*=p", "*=all,db=2"))
		f.census.wait = generous
		clients = append(clients, f.dial())
	}
	a := clients[0]
	for i := range 50 {
		a.pipe(fmt.Sprintf("SELECT 0 => +OK \n SET k%d v => +OK \n SET p:%[1]d v EX 100000 => +OK \n SELECT 2 => +OK \n HSET h%[1]d f v => :1", i))
	}
	var asking sync.WaitGroup
	for _, c := range append(clients, a.front.dial(), a.front.dial()) {
		asking.Go(func() {
			c.expect("INFO", c.do("INFO", "keyspace"), "# Keyspace\r\ndb0:keys=100,expires=50,avg_ttl=…\r\ndb2:keys=50,expires=0,avg_ttl=0\r\n")
		})
	}
	asking.Wait()
	if mean := a.figure("db0:keys=100,expires=50,avg_ttl"); mean > 100_000_000 || mean < 99_000_000 {
		t.Errorf("the mean time to live is %d ms", mean)
	}
	a.talk("SELECT 0 => +OK \n FLUSHDB => +OK \n SELECT 2 => +OK \n DEL h1 => :1")
	clients[1].front.forgetCount()
	a.expect("after FLUSHDB", clients[1].do("INFO", "keyspace"), "# Keyspace\r\ndb2:keys=49,expires=0,avg_ttl=0\r\n")
}
