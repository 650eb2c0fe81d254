//go:build long

package redisfront

import (
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
)

func TestNoArgumentsMakeACommandPanic(t *testing.T) {
	f := serve(t, startNodes(t, 1, func(c *cluster.Config) { c.MaxValue = 1000 })[0], patterns(t, "1*=p,keep-deleted=1m"))
	c := f.dial()
	var commands [][]string
	for _, name := range f.served() {
		commands = append(commands, []string{name})
		for sub := range f.commands[name].subs {
			commands = append(commands, []string{name, sub})
		}
	}
	for _, command := range commands {
		for _, filler := range []string{"", "1", "-1", "9223372036854775807", "get", "\r\n"} {
			for args := command; len(args) < 7 && args[0] != "quit"; args = append(args, filler) {
				if reply := c.do(args...); reply == "closed" {
					t.Fatalf("%q has ended the connection", args)
				}
				for c.send(encode("RESET")); ; { // a subscription has a reply for each name
					if reply := c.next(); !strings.Contains(reply, "subscribe ") {
						c.expect("RESET", reply, "+RESET")
						break
					}
				}
			}
		}
	}
}
