package harness

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/peercache/peercache/cluster"
)

// CallLog has every call that was made and its result.
type CallLog struct {
	start   time.Time
	Expires bool // some values do, soon

	mu     sync.Mutex // guards what follows
	ByKey  map[string][]CallRecord
	clears map[string][]CallRecord // by cache, and invalidations of tags too
	Count  int
	adds   map[string]int // by key

	Values atomic.Uint64
}

// CallRecord is a call on one key. Times are since the log's start.
type CallRecord struct {
	Client int
	Node   string
	Kind   CallKind
	Value  string // written or found; "" is nothing
	Tags   TagSet // of the value that was written, or those that were invalidated
	// After is what a SetIf depends on: the read before it. For a loaded value it is the start of
	// the loader.
	After   *CallRecord
	Delta   int64 // of an Add
	expires bool  // the value that was written does, soon
	Call    time.Duration
	Ret     time.Duration
	// Pending is set if the outcome is not known: the call may take effect at any time, or never.
	Pending bool
	Err     error
}

// TagSet has a bit for each tag of a value.
type TagSet uint8

// Names returns the tags as the cache gets them.
func (s TagSet) Names() (list []string) {
	for i := range 8 {
		if s>>i&1 == 1 {
			list = append(list, fmt.Sprint("tag", i))
		}
	}
	return list
}

type CallKind uint8

const (
	CallGet CallKind = iota
	CallSet
	CallDelete
	CallClear
	CallInvalidate // tags
	CallAdd
)

func (k CallKind) String() string {
	return [...]string{"get", "set", "delete", "clear", "invalidate", "add"}[k]
}

// Failed reports whether an error of the call says more than what the key has.
func (d *CallRecord) Failed(err error) bool {
	return err != nil && !errors.Is(err, cluster.ErrChanged) && !errors.Is(err, cluster.ErrDeleted) && (d.Kind != CallGet || !errors.Is(err, cluster.ErrNotFound))
}

// MayFail reports whether the value of a write may have ended, because it has expired or one of its
// tags was invalidated, while its key moved to another node. Then the new owner may have an older
// value, and the caller must not believe otherwise.
func (d *CallRecord) MayFail(err error) bool {
	return d.Kind == CallSet && (d.Tags != 0 || d.expires) && errors.Is(err, cluster.ErrUnavailable)
}

// Refused reports whether a call has certainly not taken effect.
func (d *CallRecord) Refused() bool {
	return errors.Is(d.Err, cluster.ErrChanged) || errors.Is(d.Err, cluster.ErrDeleted) || errors.Is(d.Err, cluster.ErrTooLarge) || errors.Is(d.Err, cluster.ErrOverloaded)
}

func NewCallLog() *CallLog {
	return &CallLog{start: time.Now(), ByKey: make(map[string][]CallRecord), clears: make(map[string][]CallRecord), adds: make(map[string]int)}
}

func (c *CallLog) Now() time.Duration { return time.Since(c.start) }

// Next returns a value that nobody has set.
func (c *CallLog) Next() string { return fmt.Sprint(c.Values.Add(1)) }

func (c *CallLog) Add(key string, d CallRecord) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Count++
	if d.Kind == CallClear || d.Kind == CallInvalidate {
		c.clears[CacheOf(key)] = append(c.clears[CacheOf(key)], d)
		return
	}
	c.ByKey[key] = append(c.ByKey[key], d)
}

// NextAdd returns a power of two that no Add of the key has added, or 0 if there is none.
func (c *CallLog) NextAdd(key string) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.adds[key]
	if n >= maxAdds {
		return 0
	}
	c.adds[key]++
	return 1 << n
}

// End adds a call that ends now.
func (c *CallLog) End(key string, d CallRecord, err error) {
	d.Ret = c.Now()
	d.Ended(err)
	c.Add(key, d)
}

// Ended notes the error with which a call has returned.
func (d *CallRecord) Ended(err error) {
	d.Err = err
	d.Pending = err != nil && (d.Kind != CallGet || !errors.Is(err, cluster.ErrNotFound))
	if d.Kind == CallGet && d.Pending {
		d.Value = "" // a value beside an error does not count
	}
}

// CacheOf returns the cache of a key of the log. Such a key is "cache/key".
func CacheOf(key string) string { return key[:strings.Index(key, "/")] }

// Keys lists all keys in order.
func (c *CallLog) Keys() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := make([]string, 0, len(c.ByKey))
	for key := range c.ByKey {
		list = append(list, key)
	}
	slices.Sort(list)
	return list
}

// On lists the calls on a key, and what its cache was cleared by between them.
func (c *CallLog) On(key string) []CallRecord {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := slices.Clone(c.ByKey[key])
	first, last := ForEver, time.Duration(0)
	for i := range list {
		first, last = min(first, list[i].Call), max(last, list[i].Ret)
	}
	for _, d := range c.clears[CacheOf(key)] {
		if d.Ret >= first && d.Call <= last {
			list = append(list, d)
		}
	}
	slices.SortStableFunc(list, func(a, b CallRecord) int { return cmp.Compare(a.Call, b.Call) })
	return list
}

// Span is the time from from until just before to.
type Span struct{ From, To time.Duration }

func (s Span) String() string {
	if s.To == ForEver {
		return fmt.Sprintf("after %v", s.From)
	}
	return fmt.Sprintf("between %v and %v", s.From, s.To)
}

// Stale returns the keys with a stale read, and the period in which it was.
func (c *CallLog) Stale(t testing.TB, periods []Span) map[string]Span {
	t.Helper()
	wrong := make(map[string]Span)
	for _, key := range c.Keys() {
		records := c.On(key)
		for _, in := range periods {
			model, ops := register, operationsIn(records, in)
			if CacheOf(key) == "counts" {
				model, ops = counter, countsIn(records, in)
			}
			if len(ops) == 0 {
				continue
			}
			switch porcupine.CheckOperationsTimeout(model, ops, 20*time.Second) {
			case porcupine.Illegal:
				if _, ok := wrong[key]; !ok {
					wrong[key] = in
				}
			case porcupine.Unknown:
				t.Errorf("%s: %d calls between %v and %v could not be checked within 20 s", key, len(ops), in.From, in.To)
			}
		}
	}
	return wrong
}

// Invented returns the keys with a read that found a value that nobody had set by then. No
// fault may lead to that.
func (c *CallLog) Invented() map[string]CallRecord {
	wrong := make(map[string]CallRecord)
	for _, key := range c.Keys() {
		if CacheOf(key) == "counts" {
			continue // the counter's model finds it
		}
		set := make(map[string]time.Duration)
		records := c.On(key)
		for i := range records {
			if d := &records[i]; d.Kind == CallSet {
				set[d.Value] = d.Call
			}
		}
		for _, d := range records {
			if d.Kind != CallGet || d.Value == "" {
				continue
			}
			if at, ok := set[d.Value]; !ok || at > d.Ret {
				wrong[key] = d
			}
		}
	}
	return wrong
}

// Tail describes the last calls on a key before a time.
func (c *CallLog) Tail(key string, before time.Duration, n int) string {
	records := slices.DeleteFunc(c.On(key), func(d CallRecord) bool { return d.Call > before })
	s := ""
	for _, d := range records[max(0, len(records)-n):] {
		end := fmt.Sprint(d.Ret)
		if d.Pending {
			end += ", outcome unknown"
		}
		s += fmt.Sprintf("  client %d at %s [%v, %s] %v %q %v", d.Client, d.Node, d.Call, end, d.Kind, d.Value, d.Tags.Names())
		if d.After != nil {
			s += fmt.Sprintf(" after %q of %v", d.After.Value, d.After.Call)
		}
		if d.Err != nil {
			s += fmt.Sprintf(" %.100v", d.Err)
		}
		s += "\n"
	}
	return s
}
