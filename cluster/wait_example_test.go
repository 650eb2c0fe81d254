package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

// The change may come before the Wait or during it, and from any replica.
func ExampleCache_Wait() {
	ctx := context.Background()
	jobs, end := open("jobs", cluster.Options[string]{})
	defer end()
	if err := jobs.Set(ctx, "export-7", "running"); err != nil {
		log.Panic(err)
	}
	job, err := jobs.Read(ctx, "export-7")
	if err != nil {
		log.Panic(err)
	}
	go func() {
		if err := jobs.Set(ctx, "export-7", "done"); err != nil {
			log.Panic(err)
		}
	}()
	if job, err = jobs.Wait(ctx, "export-7", job.Version); err != nil {
		log.Panic(err)
	}
	fmt.Println(job.Value)
	// Output: done
}

// A setting is applied now, and again whenever it changes.
func ExampleCache_Watch() {
	ctx := context.Background()
	settings, end := open("settings", cluster.Options[string]{})
	defer end()
	for level, err := range settings.Watch(ctx, "log level") {
		switch {
		case errors.Is(err, cluster.ErrNotFound):
			fmt.Println("the default level")
			if err := settings.Set(ctx, "log level", "debug"); err != nil { // usually on another replica
				log.Panic(err)
			}
		case err != nil:
			log.Panic(err) // ctx has ended, or the node is closed
		default:
			fmt.Println("level", level.Value)
			return
		}
	}
	// Output:
	// the default level
	// level debug
}
