package cluster_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

// Two of three nodes share a zone. So the third has a copy of every entry.
func ExampleConfig_zone() {
	var last *cluster.Node
	var join []string
	for _, cfg := range []cluster.Config{
		{Name: "a", Zone: "eu-west-1a"},
		{Name: "b", Zone: "eu-west-1a"},
		{Name: "c", Zone: "eu-west-1b"},
	} {
		cfg.Join = join
		node, err := cluster.Start(context.Background(), cfg)
		if err != nil {
			log.Panic(err)
		}
		defer func() {
			if err := node.Leave(context.Background()); err != nil {
				log.Print(err)
			}
		}()
		join = append(join, node.GossipAddr())
		last = node
	}
	s := last.Stats()
	fmt.Println(s.Name, "holds every slot:", s.SlotsOwned+s.SlotsBacking == s.Slots)
	// Output: c holds every slot: true
}
