// Package transfer copies strings, hashes, sets and sorted sets from one server of the Redis protocol to another. For
// "peercache import" and "peercache export", one of the two is a Redis listener inside the command itself.
//
//   - transfer.go copies database by database, and checks the target before and after.
//   - read.go reads the source, and write.go writes the target. Both run at the same time.
//   - report.go counts what became of the keys.
//   - conn.go sends pipelines.
//   - address.go reaches a real Redis, and pipe.go the listener inside the process.
package transfer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/errgroup"
)

// End is the source or the target.
type End struct {
	Name string // for errors
	Dial func(context.Context) (redis.Conn, error)
}

// Options say what is copied.
type Options struct {
	Databases []int    // none: all
	Prefixes  []string // none: all keys
	Merge     bool     // the target may have chosen keys already
	Overwrite bool     // and they are replaced
	DryRun    bool
	MaxValue  int           // longer values are not read
	Progress  func(*Report) // if not nil, it is called after each batch, by one goroutine at a time
}

// ErrNotEmpty means that nothing was copied, because the target has keys.
var ErrNotEmpty = errors.New("the target has keys already")

// maxDatabases ends the search for the databases of a server that accepts every number.
const maxDatabases = 1024

// writers is how many connections write to the target. A listener runs only those commands of a connection
// together that it has read at once, and each of them waits for the network.
const writers = 16

// job is one run of Copy. While a database is copied, the reader owns source, and each writer one of targets.
type job struct {
	Options
	source  *conn
	targets [writers]*conn

	mu     sync.Mutex // guards report while a database is copied, and that database's created
	report Report
}

// Copy copies the chosen keys. It only reads at the source. After an error, the report says how far it came.
func Copy(ctx context.Context, from, to End, o Options) (_ Report, err error) {
	j := &job{Options: o, report: Report{dryRun: o.DryRun}}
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
	databases, err := j.databases()
	if err != nil {
		return err
	}
	if !j.Merge && !j.Overwrite {
		if err := j.checkEmpty(databases); err != nil {
			return err
		}
	}
	written := make(map[int]*created)
	for _, db := range databases {
		written[db] = new(created)
		if err := j.copyDatabase(ctx, db, written[db]); err != nil {
			return err
		}
	}
	for db, c := range written { // at the end, since a later database may evict an earlier one
		if err := j.checkKept(db, c); err != nil {
			return err
		}
	}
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

// checkEmpty returns ErrNotEmpty if the target has a chosen key.
func (j *job) checkEmpty(databases []int) error {
	for _, db := range databases {
		err := j.targets[0].use(db)
		if err == nil {
			err = j.targets[0].scan(j.Prefixes, func([][]byte) error { return fmt.Errorf("%w, in database %d", ErrNotEmpty, db) })
		}
		if err != nil && !errors.Is(err, errNoDatabase) {
			return err
		}
	}
	return nil
}

func (j *job) copyDatabase(ctx context.Context, db int, c *created) error {
	if err := j.source.use(db); err != nil {
		return err
	}
	if err := j.targets[0].use(db); errors.Is(err, errNoDatabase) {
		return j.source.scan(j.Prefixes, func(keys [][]byte) error {
			j.report.add(noDatabase, len(keys))
			return nil
		})
	} else if err != nil {
		return err
	}
	batches := make(chan []item)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { // ends with the source's keys, or with the writer
		defer close(batches)
		r := reader{conn: j.source, limit: j.MaxValue, emit: func(batch []item) error {
			select {
			case batches <- batch:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}}
		return j.source.scan(j.Prefixes, r.read)
	})
	for _, target := range j.targets {
		w := writer{job: j, conn: target, db: db, created: c}
		g.Go(func() error { return w.run(ctx, batches) }) // ends with the reader, or at any error
	}
	return g.Wait()
}

// checkKept counts the new keys that the target no longer has. A full cache accepts every write, and evicts.
// Other keys in the target can hide such a loss.
func (j *job) checkKept(db int, c *created) error {
	if c.count == 0 {
		return nil
	}
	if err := j.targets[0].use(db); err != nil {
		return err
	}
	has, err := redis.Int(j.targets[0].do("DBSIZE"))
	if err != nil {
		return fmt.Errorf("cannot count the copies: %w", err)
	}
	if lost := c.alive(time.Now()) - has; lost > 0 {
		j.report.add(copied, -lost)
		j.report.add(evicted, lost)
	}
	return nil
}

// hasPrefix reports whether a key is chosen.
func hasPrefix(key []byte, prefixes []string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(string(key), prefix) {
			return true
		}
	}
	return len(prefixes) == 0
}
