//go:build long

package redisfront

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
)

// Each client counts until its connection ends. It must get no error, and each INCR that ran must have its reply.
func TestLeavingNodeAnswersWhatItHasBegun(t *testing.T) {
	nodes := startNodes(t, 2)
	leaving, other := serve(t, nodes[0], Options{}), serve(t, nodes[1], Options{}).dial()
	var clients sync.WaitGroup
	last := make([]string, 8)
	for i := range last {
		c, key := leaving.dial(), fmt.Sprint("k", i)
		last[i] = c.do("INCR", key)
		clients.Go(func() {
			defer c.Close()
			for {
				_, _ = io.WriteString(c, encode("INCR", key)) // the reply shows a failure
				reply := c.next()
				if !strings.HasPrefix(reply, ":") {
					c.expect("the last INCR", reply, "closed")
					return
				}
				last[i] = reply
			}
		})
	}
	if err := nodes[0].Leave(t.Context()); err != nil {
		t.Error(err)
	}
	clients.Wait()
	for i, reply := range last {
		other.talk(fmt.Sprintf("GET k%d => %s", i, reply[1:]))
	}
}

// A client would send all of a pipeline again if only a part of it were answered.
func TestShutdownFinishesAPipelineThatHasArrivedInPart(t *testing.T) {
	begun, release := make(chan struct{}), make(chan struct{})
	f := startOne(t, hooked(func(string) {
		close(begun)
		<-release
	}))
	c := f.dial()
	const count = 500 // more than one read
	c.send(encode("SET", "p:k", "v") + strings.Repeat(encode("INCR", "n"), count))
	<-begun
	done := make(chan error)
	go func() { done <- f.Shutdown(t.Context()) }()
	await(t, "the server shuts down", f.closing.Load)
	close(release)
	c.expect("SET", c.next(), "+OK")
	for i := 1; i <= count && !t.Failed(); i++ {
		c.expect("INCR", c.next(), fmt.Sprint(":", i))
	}
	c.expect("the end", c.next(), "closed")
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestServerEndsWithItsNode(t *testing.T) {
	f := startOne(t, Options{})
	c := f.dial()
	c.talk("PING => +PONG")
	_ = f.node.Close()
	c.expect("an idle client", c.next(), "closed")
}
