// Command recovery measures what it costs many replicas on one machine when some of them pause and return.
// It prints a row for each story, with the medians of the rounds.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/bench/internal/proc"
)

func main() {
	rounds := flag.Int("rounds", 5, "how often each story is played, each time on a new cluster")
	stories := flag.String("stories", "6/24/0,10/32/600", "how many replicas pause / of how many / how many milliseconds apart")
	failover := flag.Duration("failover", 0, "the replicas' Failover, or 0 for the default")
	flag.Parse()
	err := proc.Serve(map[string]proc.Role{"replica": serveReplica})
	if errors.Is(err, proc.ErrNoRole) {
		err = run(*stories, max(*rounds, 1), *failover)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func run(stories string, rounds int, failover time.Duration) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	fmt.Println("| story | cold start, s | calm, millicores a replica | further CPU s | repaired after, s | last failed call, s | failed calls |")
	fmt.Println(strings.Repeat("| --- ", 7) + "|")
	for text := range strings.SplitSeq(stories, ",") {
		s, err := parseStory(text)
		if err != nil {
			return err
		}
		var all []outcome
		for range rounds {
			o, err := s.play(ctx, failover)
			if err != nil {
				return fmt.Errorf("%s: %w", text, err)
			}
			log.Printf("%s: %.1f", text, o.figures())
			log.Printf("%s: sent %v", text, o.sent)
			all = append(all, o)
		}
		printRow(text, all)
	}
	return nil
}

func printRow(name string, all []outcome) {
	fmt.Printf("| %s |", name)
	for column := range all[0].figures() {
		var list []float64
		for _, o := range all {
			list = append(list, o.figures()[column])
		}
		slices.Sort(list)
		fmt.Printf(" %.1f (%.1f–%.1f) |", list[len(list)/2], list[0], list[len(list)-1])
	}
	fmt.Println()
}
