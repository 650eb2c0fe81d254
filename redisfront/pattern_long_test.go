//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/session"
)

func TestFullDatabaseLeavesSessionsAlone(t *testing.T) {
	node := startNodes(t, 1, func(c *cluster.Config) { c.Memory, c.MaxValue = 4<<20, 4<<10 })[0]
	c := serve(t, node, patterns(t, "kept:*=kept,keep-deleted=1m", "v:*="+session.DefaultName, "off:*=off,keep-deleted=1m,reserve=0")).dial()
	c.talk("MSET kept:k v v:k v off:k v => +OK")
	value := strings.Repeat("v", 2000)
	for round := range 100 {
		command := []string{"MSET"}
		for i := range 100 {
			command = append(command, fmt.Sprint(round, ":", i), value)
		}
		c.expect("MSET", c.do(command...), "+OK")
	}
	c.talk("MGET kept:k v:k off:k => [v v nil]")
}
