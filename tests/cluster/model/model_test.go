package model

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
)

// window is when something happens. It is no instant, because calls take time, and the cache shortens some times at
// random. No step runs during a window, so each has one right result. The zero window is never.
type window struct{ from, to time.Time }

// travel is how long a message may take.
const travel = 5 * time.Millisecond

func (w window) isNever() bool { return w.from.IsZero() }
func (w window) passed() bool  { return !w.isNever() && !time.Now().Before(w.from) }
func (w window) ahead() bool   { return time.Now().Before(w.from) }

func (w window) has(t time.Time) bool {
	if w.isNever() {
		return t.IsZero()
	}
	return !t.Before(w.from.Add(-travel)) && !t.After(w.to.Add(travel))
}

func earlier(a, b window) window {
	if a.isNever() || b.isNever() {
		return window{latest(a.from, b.from), latest(a.to, b.to)}
	}
	return window{earliest(a.from, b.from), earliest(a.to, b.to)}
}

func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }
func latest(times ...time.Time) time.Time   { return slices.MaxFunc(times, time.Time.Compare) }

// content is what a key has, or what a call gets of it.
type content struct {
	err     error // nil: there is a value
	value   int64
	named   []string // the tags that a call has named
	derived []string // those of Options.Tags and KeyTags
	end     window
}

var nothing = content{err: cluster.ErrNotFound}

func (c *content) found() bool    { return c.err == nil }
func (c *content) tags() []string { return slices.Concat(c.named, c.derived) }

// entry is a key. Its numbers are those of the model's events.
type entry struct {
	content
	stale     window // its age reaches Options.Fresh
	forgotten window // the end of Options.NegativeTTL
	storedAt  int    // the last write of its value
	changedAt int    // the last write of any kind
	deletedAt int
	keptUntil window // the end of Options.KeepDeleted
	lostOne   bool   // since the Delete, something that it had has expired, or was cleared or invalidated
}

// invalidation is the last one of a tag, or the last Clear.
type invalidation struct {
	at        int
	keptUntil window
}

// model is one cache as the documentation describes it.
type model struct {
	o       options
	entries map[string]*entry
	tags    map[string]invalidation
	cleared invalidation
	events  int
	pause   window // of refreshes, after one that has stored nothing
	marked  window // the marks of a Change that has failed

	lately map[string]window // by key: the end of Options.SourceLag after the last Change that concerned it

	// Of the current step:
	begun      time.Time
	source     func(key string) content // what a loader returns
	background []load
	mustLoad   map[string]int
	mayLoad    map[string]int
}

func newModel(o options) *model {
	m := &model{o: o, entries: map[string]*entry{}, tags: map[string]invalidation{}, lately: map[string]window{}}
	for _, key := range keys {
		m.entries[key] = &entry{content: nothing}
	}
	return m
}

func (m *model) event() int {
	m.events++
	return m.events
}

// windows returns all times at which something changes by itself.
func (m *model) windows() []window {
	all := []window{m.pause, m.marked, m.cleared.keptUntil}
	for _, e := range m.entries {
		all = append(all, e.end, e.stale, e.forgotten, e.keptUntil)
	}
	all = slices.AppendSeq(all, maps.Values(m.lately))
	for _, tag := range m.tags {
		all = append(all, tag.keptUntil)
	}
	return all
}

// after returns the time d after the current step, or never if d is 0.
func (m *model) after(d time.Duration) window { return m.between(d, d) }

func (m *model) between(least, most time.Duration) window {
	if most == 0 {
		return window{}
	}
	return window{m.begun.Add(least), time.Now().Add(most)}
}

func (m *model) entry(key string) *entry {
	e := m.entries[key]
	if e.end.passed() || e.forgotten.passed() {
		e.lose()
	}
	return e
}

func (e *entry) drop() { e.content, e.stale, e.forgotten = nothing, window{}, window{} }

func (e *entry) lose() {
	e.drop()
	e.lostOne = true
}

// limit returns the end that Options.TTLOf gives a value.
func (m *model) limit(key string, v int64) window {
	if m.o.TTLOf == nil {
		return window{}
	}
	life := max(m.o.TTLOf(key, v), time.Nanosecond)
	return m.between(life-min(life/100, time.Second), life)
}

// endOf returns the end of a value that is stored with the option TTL, or with 0 for none.
func (m *model) endOf(key string, v int64, ttl time.Duration) window {
	if ttl > 0 {
		return m.after(ttl)
	}
	return earlier(m.after(m.o.TTL), m.limit(key, v))
}

func (m *model) contentOf(key string, v int64, named []string, end window) content {
	c := content{value: v, named: named, end: end}
	if m.o.Tags != nil {
		c.derived = m.o.Tags(key, v)
	}
	if m.o.KeyTags != nil {
		c.derived = slices.Concat(c.derived, m.o.KeyTags(key))
	}
	return c
}

// tagsOfMiss returns the tags of a key that the source lacks.
func (m *model) tagsOfMiss(key string) []string {
	if m.o.KeyTags != nil && m.o.Tags == nil {
		return m.o.KeyTags(key)
	}
	return tagNames
}

// store gives a key a value of age zero.
func (m *model) store(key string, c content) {
	e := m.entry(key)
	e.drop()
	e.content = c
	e.stale = m.between(m.o.Fresh*9/10, m.o.Fresh)
	e.storedAt = m.event()
	e.changedAt = e.storedAt
}

// touch changes a value's end, and leaves its age alone.
func (m *model) touch(key string, ttl time.Duration) error {
	e := m.entry(key)
	if !e.found() {
		return cluster.ErrNotFound
	}
	end := m.after(ttl)
	if m.o.TTLOf != nil {
		end = earlier(end, e.end)
	}
	e.end, e.changedAt = end, m.event()
	return nil
}

func (m *model) delete(key string) {
	e := m.entry(key)
	e.drop()
	e.deletedAt = m.event()
	e.changedAt, e.lostOne = e.deletedAt, false
	e.keptUntil = m.after(m.o.KeepDeleted)
}

func (m *model) clear() {
	m.cleared = invalidation{m.event(), m.after(min(m.o.KeepDeleted, 5*time.Second))}
	for _, e := range m.entries {
		e.lose()
		e.changedAt = m.cleared.at
	}
}

func (m *model) invalidate(tag string) {
	m.tags[tag] = invalidation{m.event(), m.after(m.o.KeepDeleted)}
	for key, e := range m.entries {
		if slices.Contains(e.tags(), tag) || !e.forgotten.isNever() && slices.Contains(m.tagsOfMiss(key), tag) {
			e.lose()
		}
	}
}

func (m *model) invalidatedSince(event int, tags []string) bool {
	return slices.ContainsFunc(tags, func(tag string) bool { return m.tags[tag].at > event })
}

// list returns the keys with a value that has the tag, or with any value if tag is empty.
func (m *model) list(tag string) (list []string) {
	for _, key := range keys {
		if e := m.entry(key); e.found() && (tag == "" || slices.Contains(e.tags(), tag)) {
			list = append(list, key)
		}
	}
	return list
}

// backfill does what a listing does with Options.BackfillTags.
func (m *model) backfill() {
	for _, key := range m.list("") {
		e := m.entry(key)
		if tagged := m.contentOf(key, e.value, nil, e.end); len(e.tags()) == 0 && len(tagged.tags()) > 0 {
			m.store(key, tagged)
		}
	}
}

// outcomes are the errors that a write may return.
type outcomes []error

var succeeds = outcomes{nil}

// keepDeleted returns what Options.KeepDeleted makes of a write that depends on no read.
func (m *model) keepDeleted(key string, tags []string) outcomes {
	e := m.entry(key)
	switch {
	case m.o.KeepDeleted == 0:
		return succeeds
	case e.keptUntil.ahead() && e.deletedAt > m.cleared.at:
		return outcomes{cluster.ErrDeleted}
	case slices.ContainsFunc(tags, func(tag string) bool { return m.tags[tag].keptUntil.ahead() }):
		return outcomes{cluster.ErrDeleted}
	case e.keptUntil.ahead():
		return outcomes{nil, cluster.ErrDeleted}
	case m.cleared.keptUntil.ahead():
		return outcomes{nil, cluster.ErrMaybeDeleted}
	case e.deletedAt > 0 && e.lostOne:
		return outcomes{nil, cluster.ErrMaybeDeleted}
	}
	return succeeds
}

// seen is the Version of a read.
type seen struct {
	version cluster.Version
	found   bool
	at      int
}

func (m *model) see(key string, version cluster.Version) seen {
	return seen{version, m.entry(key).found(), m.events}
}

// differs reports whether a key has another value than a read has seen, or none.
func (m *model) differs(key string, read seen) bool {
	e := m.entry(key)
	return e.found() != read.found || e.found() && e.changedAt > read.at
}

// removedAgain reports whether a Wait must return although a key still has no value.
func (m *model) removedAgain(key string, read seen) bool {
	removed := m.entry(key).deletedAt > read.at || m.cleared.at > read.at || m.invalidatedSince(read.at, m.tagsOfMiss(key))
	return m.o.ChangeTimeout > 0 && !read.found && removed
}

// unchanged returns what becomes of a write that depends on a read. After a miss, the cache may be unable to tell.
func (m *model) unchanged(key string, read seen) outcomes {
	switch e := m.entry(key); {
	case m.differs(key, read), e.deletedAt > read.at, m.cleared.at > read.at:
		return outcomes{cluster.ErrChanged}
	case !read.found && m.events > read.at:
		return outcomes{nil, cluster.ErrChanged}
	}
	return succeeds
}

// reader says how a call reads.
type reader struct {
	loads     bool
	inCall    bool // it waits for a refresh
	versioned bool // it needs a Version, for which it may load again if nothing was kept
}

// load is a run of a loader.
type load struct {
	key       string
	at        int
	refreshes bool
}

// beginLoad returns the load that a read starts, if there is one.
func (m *model) beginLoad(key string, by reader) (_ load, starts bool) {
	e := m.entry(key)
	starts = !e.forgotten.ahead()
	if e.found() {
		starts = e.stale.passed()
	}
	return load{key, m.events, e.found()}, starts && by.loads
}

// overtaken reports whether a write since the start of a load makes its result useless. A Touch does not.
func (m *model) overtaken(l load) bool {
	e := m.entry(l.key)
	if l.refreshes {
		return !e.found() || e.storedAt > l.at
	}
	return e.changedAt > l.at
}

// finishLoad stores the result of a loader, if it may be kept, and returns it.
func (m *model) finishLoad(l load) content {
	e, result := m.entry(l.key), m.source(l.key)
	if result.found() {
		end := earlier(m.between(m.o.TTL*9/10, m.o.TTL), m.limit(l.key, result.value))
		result = m.contentOf(l.key, result.value, e.named, end)
	}
	m.event()
	switch {
	case errors.Is(result.err, errSource), m.overtaken(l), m.invalidatedSince(l.at, result.tags()):
		if l.refreshes {
			m.pause = m.between(0, m.o.Fresh)
		}
	case result.found():
		m.store(l.key, result)
	default:
		e.lose()
		if !m.invalidatedSince(l.at, m.tagsOfMiss(l.key)) {
			e.forgotten = m.after(m.o.NegativeTTL)
		}
	}
	return result
}

// read returns what a call gets of a key.
func (m *model) read(key string, by reader) content {
	old := m.entry(key).content
	l, starts := m.beginLoad(key, by)
	if !starts {
		return old
	}
	if l.refreshes && !by.inCall {
		m.background = append(m.background, l)
		return old
	}
	m.mustLoad[key]++
	result := m.finishLoad(l)
	unknownMiss := errors.Is(result.err, cluster.ErrNotFound) && m.o.ChangeTimeout > 0 && m.o.NegativeTTL == 0
	if by.versioned && (result.end.passed() || unknownMiss) {
		m.mayLoad[key]++
	}
	return l.answer(old, result)
}

// answer returns what the caller gets that has waited for a load.
func (l load) answer(old, result content) content {
	if l.refreshes && errors.Is(result.err, errSource) {
		return old
	}
	return result
}

// finishRefreshes ends those that run in the background. If their call has written the key, they need not have begun.
func (m *model) finishRefreshes() {
	for _, l := range m.background {
		if m.overtaken(l) {
			m.mayLoad[l.key]++
		} else {
			m.mustLoad[l.key]++
		}
		m.finishLoad(l)
	}
	m.background = nil
}
