// Command recovery measures what it costs many replicas on one machine when some of them pause and return.
// It prints a row for each story, with the medians of all returns in all rounds.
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
	returns := flag.Int("returns", 1, "how often replicas pause and return in each round")
	stories := flag.String("stories", "6/24/0,10/32/600", "how many replicas pause / of how many / how many milliseconds apart")
	failover := flag.Duration("failover", 0, "the replicas' Failover, or 0 for the default")
	flag.Parse()
	err := proc.Serve(map[string]proc.Role{"replica": serveReplica})
	if errors.Is(err, proc.ErrNoRole) {
		err = run(*stories, max(*rounds, 1), max(*returns, 1), *failover)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func run(stories string, rounds, returns int, failover time.Duration) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	fmt.Println("| story | cold start, s | calm, millicores a replica | further CPU s | repaired after, s | last failed call, s | failed calls |" +
		" further CPU s from the return on | writes after it: p90, ms | longest, ms |")
	fmt.Println(strings.Repeat("| --- ", 10) + "|")
	for text := range strings.SplitSeq(stories, ",") {
		s, err := parseStory(text)
		if err != nil {
			return err
		}
		var all []outcome
		for range rounds {
			outcomes, err := s.play(ctx, returns, failover)
			if err != nil {
				return fmt.Errorf("%s: %w", text, err)
			}
			for _, o := range outcomes {
				log.Printf("%s: %.2f", text, o.figures())
				log.Printf("%s: sent %v", text, o.sent)
			}
			all = append(all, outcomes...)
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
		fmt.Printf(" %.2f (%.2f–%.2f) |", list[len(list)/2], list[0], list[len(list)-1])
	}
	fmt.Println()
}
