package bench

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	reader "github.com/peercache/peercache/bench/internal/catalogue"
	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/cache"
)

const (
	catalogueRole    = "catalogue"
	catalogueReaders = 6
	// warmRounds come before those that count, so that the caches have settled.
	warmRounds = 4
)

// catalogueCase is a setting of fullCatalogue.
type catalogueCase struct {
	name         string
	room         float64 // of all nodes, divided by what the items and their backups take
	noNearCopies bool
}

// fullCatalogue counts the hits that cross the network, and the loads, when the memory is too small for all items.
// The case without near copies gives all memory to the items. So it shows the loads that hot near copies cost.
func fullCatalogue(ctx context.Context, r *Run) error {
	if !r.wanted(product.Peercache) {
		return nil
	}
	cases := []catalogueCase{
		{name: "all fits, with room for near copies", room: 4},
		{name: "four fifths fit", room: 0.8},
		{name: "four fifths fit, without near copies", room: 0.8, noNearCopies: true},
	}
	for i, c := range cases {
		if !r.wantedCase(c.name) {
			continue
		}
		if err := r.readCatalogue(ctx, c, len(cases)-i); err != nil {
			r.Fail(c.name, err)
		}
	}
	return nil
}

func (r *Run) readCatalogue(ctx context.Context, c catalogueCase, casesLeft int) error {
	items := 30_000
	if r.Quick {
		items = 6000
	}
	const withBackup = 2 * (cache.Overhead + load.KeyLen + load.ValueLen)
	start := reader.Start{Memory: int64(c.room * float64(items*withBackup) / catalogueReaders), NoNearCopies: c.noNearCopies}
	var readers []*proc.Child
	for i := range catalogueReaders {
		start.Name = fmt.Sprint("n", i)
		child, err := r.Group.Start(catalogueRole, proc.Options{Name: start.Name})
		if err != nil {
			return err
		}
		defer child.Stop()
		var gossip string
		if err := ask(ctx, child, reader.DoStart, start, &gossip, time.Minute); err != nil {
			return err
		}
		start.Join = append(start.Join, gossip)
		readers = append(readers, child)
	}
	for i, child := range readers {
		share := items / catalogueReaders
		if err := ask(ctx, child, reader.DoScan, reader.Scan{From: i * share, Count: share}, nil, time.Minute); err != nil {
			return err
		}
	}
	for round := range warmRounds {
		if _, err := readRound(ctx, readers, items, round); err != nil {
			return err
		}
	}
	row := report.Row{Product: product.Peercache, Case: c.name}
	for round := range r.rounds(casesLeft) {
		sum, err := readRound(ctx, readers, items, warmRounds+round)
		if err != nil {
			return err
		}
		row.Rounds++
		row.Record("remote_hits_percent", 100*float64(sum.Remote)/float64(sum.Local+sum.Remote))
		row.Record("loads_per_thousand_reads", 1000*float64(sum.Loads)/float64(len(readers)*items))
	}
	r.Add(row)
	return nil
}

// readRound lets each process make as many reads as there are items.
func readRound(ctx context.Context, readers []*proc.Child, items, round int) (sum reader.Counts, err error) {
	counts := make([]reader.Counts, len(readers))
	var all errgroup.Group
	for i, child := range readers {
		read := reader.Read{Items: items, Reads: items, Seed: uint64(round*len(readers) + i)}
		all.Go(func() error { return ask(ctx, child, reader.DoRead, read, &counts[i], 2*time.Minute) })
	}
	err = all.Wait()
	for _, c := range counts {
		sum.Local += c.Local
		sum.Remote += c.Remote
		sum.Loads += c.Loads
	}
	return sum, err
}
