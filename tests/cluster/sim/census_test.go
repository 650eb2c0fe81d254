package sim

import (
	"slices"
	"time"
)

// A census follows the rules of docs/guarantees.md about which members count towards a quorum without Fence. It sees only
// the faults, and never the nodes' voters. Where the outcome is open, as on a link that comes and goes, it assumes the worse
// one. world.mu guards it.
type census struct {
	w       *world
	entries []*censusEntry // of all members that have arrived
	size    int            // the most members that have run at once since all were last together

	// survivors are the last group with a quorum, if it had dropped all others, and nothing but restarts has hit it since.
	survivors  []*censusEntry
	restoredAt time.Duration  // since when a group without a quorum may go on after Patience; 0: none may
	promised   []*censusEntry // the group that surely has a quorum, or nil
	outage     *incident      // nil while there is such a group
}

type censusEntry struct {
	*process
	counts     bool           // it surely counts
	hasLapsed  bool           // it may have stopped counting once, and does not surely count again
	isStruck   bool           // it surely does not count
	knownSize  int            // census.size at insideAt
	countsFrom time.Duration  // since when it counts; 0 for the first members
	insideAt   time.Duration  // when it was last in the group with the quorum
	togetherAt time.Duration  // when it was last in touch with all others that may have a quorum
	apartAt    time.Duration  // when it was last outside the group with the quorum
	heardAt    time.Duration  // when that group may last have heard it, or there was no such group
	sawEnd     []*censusEntry // the members that have seen its connections close
	unaware    []*censusEntry // the others that ran then
}

const (
	censusEvery = 100 * time.Millisecond
	// droppedAfter is how long a quorum takes to drop a silent member, with the default Failover.
	droppedAfter = 2 * time.Second
)

// promises reports whether the members on some hosts are in a group that has a quorum. Those that still join do not matter.
func (c *census) promises(hosts hostSet) bool {
	group := slices.DeleteFunc(slices.Clone(c.entries), func(e *censusEntry) bool { return !e.runs() || !hosts.runs(e.process) })
	isOutside := func(e *censusEntry) bool { return !slices.Contains(c.promised, e) }
	return !slices.ContainsFunc(group, isOutside) || c.isQuorum(c.grow(group))
}

func (c *census) take() {
	now := c.w.now()
	c.noteProcesses(now)
	var groups [][]*censusEntry
	for _, e := range c.entries {
		if c.areInTouch(e, e) {
			groups = append(groups, c.grow([]*censusEntry{e}))
		}
	}
	slices.SortStableFunc(groups, func(a, b []*censusEntry) int { return len(b) - len(a) })
	if at := slices.IndexFunc(groups, c.isQuorum); at >= 0 {
		c.promised = groups[at]
	} else {
		c.promised = c.restore(groups, now)
	}
	for _, e := range c.entries {
		c.update(e, now)
	}
	if c.promised != nil {
		c.noteQuorum(now)
	} else if c.outage == nil {
		c.outage = c.w.note(incident{kind: outvoted})
	}
}

func (c *census) noteProcesses(now time.Duration) {
	isFirst := c.size == 0
	for _, p := range c.w.processes {
		isKnown := slices.ContainsFunc(c.entries, func(e *censusEntry) bool { return e.process == p })
		if !isKnown && p.runs() && !p.host.client && (isFirst || p.hasArrived.Load()) {
			c.entries = append(c.entries, &censusEntry{process: p, counts: isFirst, isStruck: !isFirst, togetherAt: now, apartAt: now, heardAt: now})
		}
	}
	running := 0
	for _, e := range c.entries {
		if e.runs() && (!e.isStruck || slices.Contains(c.promised, e)) {
			running++
		}
	}
	c.size = max(c.size, running)
}

// noteHangUp notes who sees the connections of a process close.
func (c *census) noteHangUp(p *process) {
	at := slices.IndexFunc(c.entries, func(e *censusEntry) bool { return e.process == p })
	if at < 0 {
		return
	}
	e := c.entries[at]
	if p.pause != nil { // it has hung before its end
		c.survivors = nil
	}
	for _, o := range c.entries {
		if p.pause == nil && o.pause == nil && c.w.routeBetween(p.host.Name(), o.host.Name()).isSound {
			e.sawEnd = append(e.sawEnd, o)
		} else if o.runs() {
			e.unaware = append(e.unaware, o)
		}
	}
}

func (c *census) route(a, b *censusEntry) route {
	return c.w.routeBetween(a.host.Name(), b.host.Name())
}

// areInTouch reports whether two members surely answer each other. A third one relays for a link that is broken.
func (c *census) areInTouch(a, b *censusEntry) bool {
	relays := func(o *censusEntry) bool { return c.areLinked(a, o) && c.areLinked(o, b) }
	return c.areLinked(a, b) || c.route(a, b).isCut && slices.ContainsFunc(c.entries, relays)
}

func (c *census) areLinked(a, b *censusEntry) bool {
	return a.runs() && b.runs() && a.pause == nil && b.pause == nil && c.route(a, b).isSound
}

// mayHear reports whether anything may get from one member to the other.
func (c *census) mayHear(a, b *censusEntry) bool {
	return a.isAwakeMember() && b.isAwakeMember() && !c.route(a, b).isSilent
}

// grow adds the members that are in touch with all of a group.
func (c *census) grow(group []*censusEntry) []*censusEntry {
	for _, e := range c.entries {
		isApart := func(o *censusEntry) bool { return o == e || !c.areInTouch(e, o) }
		if !slices.ContainsFunc(group, isApart) {
			group = append(group, e)
		}
	}
	return group
}

// seemsEnded reports whether a whole group takes a member's process for ended.
func (c *census) seemsEnded(e *censusEntry, group []*censusEntry) bool {
	isRefused := func(o *censusEntry) bool {
		r := c.route(e, o)
		isPortClosed := !e.runs() && e.host.unpowered == nil && e.host.last.address == e.address
		return r.isRejected || isPortClosed && r.isSound
	}
	hasWitness := slices.ContainsFunc(group, func(o *censusEntry) bool { return slices.Contains(e.sawEnd, o) })
	return !slices.ContainsFunc(group, func(o *censusEntry) bool {
		isTold := hasWitness && !slices.Contains(e.unaware, o)
		return !isTold && !isRefused(o)
	})
}

// maySeemEnded reports whether o may take a member's process for ended.
func (c *census) maySeemEnded(e, o *censusEntry) bool {
	r := c.route(e, o)
	return r.maySeemEnded || !e.runs() && (!r.isSilent || len(e.sawEnd) > 0)
}

// missing returns the members outside a group that may count there.
func (c *census) missing(group []*censusEntry) (list []*censusEntry) {
	for _, e := range c.entries {
		mayReturn := slices.ContainsFunc(group, func(o *censusEntry) bool { return c.mayHear(e, o) })
		if !slices.Contains(group, e) && (!e.isStruck || mayReturn) && !c.seemsEnded(e, group) {
			list = append(list, e)
		}
	}
	return list
}

// outvotes reports whether some members are more than the others, or as many with the first name.
func outvotes(some, others []*censusEntry) bool {
	if len(some) != len(others) {
		return len(some) > len(others)
	}
	return slices.ContainsFunc(some, func(e *censusEntry) bool {
		return !slices.ContainsFunc(others, func(o *censusEntry) bool { return o.host.Name() <= e.host.Name() })
	})
}

func (c *census) isQuorum(group []*censusEntry) bool {
	against := c.missing(group)
	if len(against) == 0 {
		return true
	}
	var voters []*censusEntry
	for _, e := range group {
		hasMissedIt := func(o *censusEntry) bool { return o.counts && o.insideAt < e.countsFrom }
		if e.counts && !slices.ContainsFunc(group, hasMissedIt) {
			voters = append(voters, e)
		} else if e.hasLapsed && !e.isStruck { // it may hold a seat, but has no vote
			against = append(against, e)
		}
	}
	return outvotes(voters, against)
}

// mayGoOnWithout reports whether o and the members that it may hear could be a quorum without e.
func (c *census) mayGoOnWithout(o, e *censusEntry) bool {
	var with, against []*censusEntry
	for _, x := range c.entries {
		if x != e && c.mayHear(o, x) {
			with = append(with, x)
		} else if x.counts && !c.maySeemEnded(x, o) {
			against = append(against, x)
		}
	}
	return o.isAwakeMember() && outvotes(with, against)
}

func (c *census) update(e *censusEntry, now time.Duration) {
	patience := c.w.patienceOrDefault()
	if slices.Contains(c.promised, e) {
		e.insideAt, e.togetherAt, e.heardAt = now, now, now
		if !e.counts && now-e.apartAt >= c.countsAfter(e, now) {
			e.counts, e.hasLapsed, e.isStruck, e.countsFrom = true, false, false, now
		}
		return
	}
	wasWithQuorum := e.insideAt > e.apartAt
	isHeard := slices.ContainsFunc(c.entries, func(o *censusEntry) bool { return o != e && c.mayHaveQuorum(o) && c.mayHear(e, o) })
	if wasWithQuorum || isHeard {
		e.isStruck = false
	}
	e.apartAt = now
	if c.promised == nil || isHeard {
		e.heardAt = now
	}
	if c.promised != nil && (now-e.heardAt >= patience+noticedWithin || !e.runs() && c.seemsEnded(e, c.promised)) {
		e.isStruck = true
	}
	isApart := false
	for _, o := range c.entries {
		if o == e || !o.runs() || c.areInTouch(e, o) {
			continue
		}
		isApart = true
		isOutwaited := now-e.togetherAt >= patience-time.Second && c.mayGoOnWithout(o, e)
		if isOutwaited || c.route(e, o).maySeemEnded {
			e.counts, e.hasLapsed = false, true
		}
	}
	if !isApart {
		e.togetherAt = now
	}
}

func (c *census) mayHaveQuorum(e *censusEntry) bool {
	return c.promised == nil && !e.isStruck || slices.Contains(c.promised, e)
}

// countsAfter is how long a member must be with a quorum to count. After a partition, connections may return late.
func (c *census) countsAfter(e *censusEntry, now time.Duration) time.Duration {
	if e.hasLapsed || !c.hasDroppedOthers(now-time.Second) {
		return noticedWithin
	}
	return time.Second
}

func (c *census) noteQuorum(now time.Duration) {
	if c.outage != nil {
		c.outage.To, c.outage = now, nil
	}
	c.restoredAt, c.survivors = 0, c.promised
	if len(c.missing(c.promised)) == 0 {
		c.size = len(c.promised)
	}
	for _, e := range c.promised {
		e.knownSize = c.size
	}
	isNew := func(e *censusEntry) bool { return !e.counts }
	isJoining := func(p *process) bool { return p.runs() && !p.host.client && !p.hasArrived.Load() }
	if !c.hasDroppedOthers(now) || slices.ContainsFunc(c.promised, isNew) || slices.ContainsFunc(c.w.processes, isJoining) {
		c.survivors = nil
	}
}

// hasDroppedOthers reports whether the group with the quorum has dropped all other members by some time.
func (c *census) hasDroppedOthers(by time.Duration) bool {
	return !slices.ContainsFunc(c.missing(c.promised), func(e *censusEntry) bool { return by < e.heardAt+droppedAfter })
}

// restore returns a group that goes on although it has lacked a quorum, or nil.
func (c *census) restore(groups [][]*censusEntry, now time.Duration) []*censusEntry {
	if !c.haveOnlyRestarted() {
		c.survivors = nil
	}
	at := slices.IndexFunc(groups, func(group []*censusEntry) bool { return c.hasFullSize(group) || c.hasSurvivors(group) })
	if at < 0 || c.restoredAt == 0 {
		c.restoredAt = now
	}
	if now-c.restoredAt < c.w.patienceOrDefault()+noticedWithin {
		return nil
	}
	for _, e := range c.entries {
		isIn := slices.Contains(groups[at], e)
		e.counts, e.hasLapsed, e.isStruck = isIn, !isIn, !isIn
	}
	return groups[at]
}

// hasFullSize counts no member that has returned after Patience.
func (c *census) hasFullSize(group []*censusEntry) bool {
	present, size := 0, c.size
	for _, e := range group {
		size = max(size, e.knownSize)
		if !e.hasLapsed {
			present++
		}
	}
	return present >= size
}

// haveOnlyRestarted reports whether the survivors' hosts have stayed together, and apart from the others.
func (c *census) haveOnlyRestarted() bool {
	for _, e := range c.survivors {
		for _, o := range c.entries {
			isOnTheirHost := slices.ContainsFunc(c.survivors, func(s *censusEntry) bool { return s.host == o.host })
			if isOnTheirHost && (o.pause != nil || !c.route(e, o).isSound) {
				return false
			}
			if !isOnTheirHost && o.apartAt > o.heardAt && o.isAwakeMember() && !c.route(e, o).isSilent {
				return false
			}
		}
	}
	return true
}

// hasSurvivors reports whether a group has one of the survivors, and a member at the address of each.
func (c *census) hasSurvivors(group []*censusEntry) bool {
	isVacant := func(s *censusEntry) bool {
		return !slices.ContainsFunc(group, func(e *censusEntry) bool { return e.address == s.address })
	}
	hasRunOn := func(s *censusEntry) bool { return slices.Contains(group, s) }
	return slices.ContainsFunc(c.survivors, hasRunOn) && !slices.ContainsFunc(c.survivors, isVacant)
}
