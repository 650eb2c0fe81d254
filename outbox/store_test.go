package outbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// memoryDatabase stands for PostgreSQL in virtual time. tests/frameworks/outbox tests the real statements.
type memoryDatabase struct {
	mu        sync.Mutex // guards all fields
	rows      map[string]int
	log       []record
	followers []*memoryRegistration
	lastID    int64
	noTrigger bool
	hasLocal  bool // replicas also have the local cache "copies", which loads from "rows"
	isNested  bool // "lists" loads from "rows"
	hadGap    bool // a row has changed without a trigger, and no check has recorded that
	timeline  int
	crashes   int
	overhead  time.Duration // of each read of records
	reads     int
	warnings  []Warning
}

type memoryRegistration struct {
	registration
	expires, confirmed time.Time
}

func (d *memoryDatabase) locked(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *memoryDatabase) add(cache, kind, name string) {
	d.lastID++
	d.log = append(d.log, record{identity: identity{d.lastID, time.Now()}, Cache: cache, Kind: kind, Name: name})
}

// raise increments a row, which is a key of the cache "rows" and a tag of "lists".
func (d *memoryDatabase) raise(key string) {
	d.locked(func() {
		d.rows[key]++
		d.hadGap = d.hadGap || d.noTrigger
		if !d.noTrigger {
			d.add("rows", kindKey, key)
			d.add("lists", kindTag, key)
			if d.hasLocal {
				d.add("copies", kindKey, key)
			}
		}
	})
}

func (d *memoryDatabase) row(key string) (value int) {
	d.locked(func() { value = d.rows[key] })
	return value
}

func (d *memoryDatabase) backlog() (count int) {
	d.locked(func() { count = len(d.log) })
	return count
}

var errDown = errors.New("the database is out of reach")

// connection is one follower's store.
type connection struct {
	*memoryDatabase
	self  registration
	down  atomic.Bool
	stall func()   // blocks while the process is paused
	hooks sync.Map // by step: a func() that runs once before it
}

func (c *connection) runHook(step string) {
	if hook, ok := c.hooks.LoadAndDelete(step); ok {
		hook.(func())()
	}
}

func (c *connection) statement(ctx context.Context, step string, f func()) error {
	c.runHook(step)
	time.Sleep(time.Millisecond)
	c.stall()
	if c.down.Load() {
		return errDown
	}
	c.locked(f)
	time.Sleep(time.Millisecond)
	return ctx.Err()
}

func (c *connection) inspect(ctx context.Context, _ bool) (found inspection, err error) {
	err = c.statement(ctx, "inspect", func() {
		found.timeline, found.warnings = fmt.Sprint(c.timeline), c.warnings
		found.uptime = fmt.Sprint(c.crashes)
		if c.noTrigger {
			found.missing = errors.New("no trigger")
		}
		if c.noTrigger || c.hadGap {
			c.hadGap = c.hadGap && c.noTrigger
			c.add("rows", kindAll, "")
			c.add("lists", kindAll, "")
		}
	})
	return found, err
}

func (c *connection) register(ctx context.Context, lifetime time.Duration) error {
	return c.statement(ctx, "register", func() {
		for _, r := range c.followers {
			if r.Follower == c.self.Follower {
				r.expires = time.Now().Add(lifetime)
				return
			}
		}
		c.lastID++
		c.self.ID = c.lastID
		c.followers = append(c.followers, &memoryRegistration{registration: c.self, expires: time.Now().Add(lifetime)})
	})
}

func (c *connection) confirm(ctx context.Context, id int64) error {
	return c.statement(ctx, "confirm", func() {
		for _, r := range c.followers {
			if r.ID == id {
				r.Confirmed, r.confirmed, r.expires = true, time.Now(), time.Now().Add(expireAfter)
			}
		}
	})
}

func (c *connection) registrations(ctx context.Context) (list []registration, err error) {
	err = c.statement(ctx, "registrations", func() {
		for _, r := range c.followers {
			r.Expired, r.Healthy = time.Since(r.expires) >= 0, time.Since(r.confirmed) < takeoverAfter
			r.Timeline, r.Uptime = fmt.Sprint(c.timeline), fmt.Sprint(c.crashes)
			list = append(list, r.registration)
		}
	})
	return list, err
}

func (c *connection) evict(ctx context.Context, id int64) error {
	return c.statement(ctx, "evict", func() {
		c.followers = slices.DeleteFunc(c.followers, func(r *memoryRegistration) bool { return r.ID == id && time.Since(r.expires) >= 0 })
	})
}

func (c *connection) records(ctx context.Context) (list []record, overhead time.Duration, err error) {
	err = c.statement(ctx, "records", func() {
		c.reads++
		overhead = c.overhead
		counts := make(map[string]int)
		for _, r := range c.log {
			if counts[r.Cache] <= maxBacklog {
				counts[r.Cache]++
				list = append(list, r)
			}
		}
	})
	return list, overhead, err
}

func (c *connection) deleteRecords(ctx context.Context, cache string, ids, reached []int64) error {
	return c.statement(ctx, "deleteRecords", func() {
		if !slices.ContainsFunc(c.followers, func(r *memoryRegistration) bool { return !slices.Contains(reached, r.ID) }) {
			slices.Sort(ids)
			c.log = slices.DeleteFunc(c.log, func(r record) bool {
				_, isListed := slices.BinarySearch(ids, r.ID)
				return r.Cache == cache && isListed
			})
		}
	})
}

func (c *connection) compact(ctx context.Context, cache string) error {
	return c.statement(ctx, "compact", func() {
		left := maxCompaction
		c.log = slices.DeleteFunc(c.log, func(r record) bool {
			if r.Cache != cache || left == 0 {
				return false
			}
			left--
			return true
		})
		c.add(cache, kindAll, "")
	})
}

func (c *connection) unfollowed(ctx context.Context) (map[string]int, error) {
	return nil, c.statement(ctx, "unfollowed", func() {})
}
