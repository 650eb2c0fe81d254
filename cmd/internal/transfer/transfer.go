// Package transfer copies strings, hashes, sets and sorted sets from one server of the Redis protocol to another. For
// "peercache import" and "peercache export", one of the two is a Redis listener inside the command itself.
//
//   - transfer.go copies database by database.
//   - server.go refuses a server that has only a part of the keys, or stale ones.
//   - read.go reads the source, and write.go writes the target. Both run at the same time.
//   - size.go finds the values that are too large, before they are read.
//   - fields.go finds the hashes whose fields have their own times to live.
//   - rename.go writes collections to a server without scripts.
//   - verify.go checks the target before and after.
//   - report.go counts what became of the keys, and groups.go counts them by prefix and pattern.
//   - conn.go sends pipelines.
//   - address.go reaches a real Redis.
package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/errgroup"
)

// End is the source or the target.
type End struct {
	Name string // names the server in errors
	Dial func(context.Context) (redis.Conn, error)
}

// Options say what is copied.
type Options struct {
	Databases []int    // the databases to copy; empty means all
	Prefixes  []string // copy only the keys with one of these prefixes; empty means all keys
	Merge     bool     // copy even if the target already has keys in those databases with those prefixes
	Overwrite bool     // like Merge, but replace the keys that both servers have
	DryRun    bool
	MaxValue  int           // larger values are skipped, and reported as missing
	MaxKey    int           // the same for keys, not counting their pattern's prefix; 0 means no limit
	Patterns  []Pattern     // the -redis-cache settings of the cluster's nodes
	Progress  func(*Report) // if not nil, it is called after each batch, by one goroutine at a time

	CountOthers bool // set Report.OnlyInTarget
}

// ErrNotEmpty means that nothing was copied, because the target has keys.
var ErrNotEmpty = errors.New("the target has keys already")

// maxDatabases bounds the search for the source's databases, because some servers accept SELECT with any number.
const maxDatabases = 1024

// writers is how many connections write to the target in parallel. One is too slow: a peercache listener overlaps only the
// commands of a connection that it has read at once, and each write waits for other nodes.
const writers = 16

// job is one run of Copy. While a database is copied, the reader owns source, and each writer one of targets.
type job struct {
	Options
	source  *conn
	targets [writers]*conn

	noScripts bool // the target refuses EVAL

	mu     sync.Mutex // guards report while a database is copied, and that database's checklist
	report Report
}

// Copy copies the chosen keys. It only reads at the source. After an error, the report says how far it came.
func Copy(ctx context.Context, from, to End, o Options) (_ Report, err error) {
	j := &job{Options: o, report: Report{dryRun: o.DryRun, groups: newGroups(o.Prefixes, o.Patterns)}}
	if j.source, err = open(ctx, from); err != nil {
		return Report{}, err
	}
	defer j.source.close()
	for i := range j.targets {
		if j.targets[i], err = open(ctx, to); err != nil {
			return Report{}, err
		}
		defer j.targets[i].close()
	}
	if err = j.run(ctx); ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return j.report, err
}

func (j *job) run(ctx context.Context) error {
	if err := j.checkServers(); err != nil {
		return err
	}
	databases, err := j.databases()
	if err != nil {
		return err
	}
	if !j.Merge && !j.Overwrite {
		if err := j.checkEmpty(databases); err != nil {
			return err
		}
	}
	if !j.DryRun {
		if j.noScripts, err = j.targets[0].refusesScripts(); err != nil {
			return err
		}
	}
	checklists := make(map[int]*checklist)
	for _, db := range databases {
		checklists[db] = new(checklist)
		if err := j.copyDatabase(ctx, db, checklists[db]); err != nil {
			return err
		}
	}
	if err := j.checkServersAgain(); err != nil {
		return err
	}
	for db, l := range checklists { // verify last, because copying a later database may evict keys of an earlier one
		if err := j.checkKept(db, l); err != nil {
			return err
		}
	}
	j.report.complete = true
	return nil
}

// databases returns the chosen databases, or else all that the source has.
func (j *job) databases() (list []int, err error) {
	if len(j.Databases) > 0 {
		return j.Databases, nil
	}
	for db := range maxDatabases {
		if err := j.source.use(db); errors.Is(err, errNoDatabase) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("%w: if it allows only one database, name that", err)
		}
		list = append(list, db)
	}
	return list, nil
}

func (j *job) copyDatabase(ctx context.Context, db int, l *checklist) error {
	if err := j.source.use(db); err != nil {
		return err
	}
	if err := j.targets[0].use(db); errors.Is(err, errNoDatabase) {
		return j.scanSource(db, func(keys [][]byte) error {
			j.report.add(noDatabase, len(keys))
			return nil
		})
	} else if err != nil {
		return err
	}
	batches := make(chan []item)
	g, ctx := errgroup.WithContext(ctx)
	r := reader{conn: j.source, options: &j.Options, emit: func(batch []item) error {
		select {
		case batches <- batch:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}}
	g.Go(func() error { // ends after the source's last key, or when a writer fails
		defer close(batches)
		return j.scanSource(db, r.read)
	})
	for _, target := range j.targets {
		w := writer{job: j, conn: target, db: db, checklist: l}
		g.Go(func() error { return w.run(ctx, batches) }) // ends with the reader, or at any error
	}
	err := g.Wait()
	if r.httlRefusal == "NOPERM" {
		j.report.warn("The user may not run HTTL. If fields of hashes have their own times to live, their copies never expire.")
	}
	return err
}

// scanSource counts the chosen keys of the selected database by prefix and pattern, and passes them to f.
func (j *job) scanSource(db int, f func(keys [][]byte) error) error {
	return j.source.scan(j.Prefixes, func(keys [][]byte) error {
		j.mu.Lock()
		j.report.groups.add(db, keys)
		j.mu.Unlock()
		return f(keys)
	})
}

// hasPrefix reports whether a key begins with one of the prefixes. Every key matches an empty list.
func hasPrefix(key []byte, prefixes []string) bool {
	return len(prefixes) == 0 || slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(string(key), p) })
}
