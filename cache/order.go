package cache

// order decides which record of a shard and kind is evicted next. The shard's lock guards it.
//
// It follows CAR (Bansal and Modha, CAR: Clock with Adaptive Replacement, 2004). That is ARC
// for caches whose hits take no lock. Records that were not read since they came are in a
// queue of their own, so that a scan does not evict the others. The queue's share of the room
// adapts: it grows when a record returns that was evicted from it, and shrinks when one returns
// that was evicted from the other. The ghosts remember the evicted records.
//
// Two things differ from CAR. The share of the recent queue has bounds, since the rule overshoots
// outside them. And the ghosts can be wrong, which makes a worse choice and no other harm.
type order struct {
	queues
	recentTarget float64 // from this length on, evictions come from the recent queue
	ghosts       ghosts
}

// recentTarget stays between these parts of all records.
const (
	minRecent = 1.0 / 6
	maxRecent = 2.0 / 3
)

// add adds a new record. If it has a ghost it is not new to the order: it was evicted too
// early. Then the queue that gave it up gets more room, and the record counts as frequent.
func (o *order) add(r *record) {
	if r.pinned() {
		o.push(pinned, r)
		return
	}
	recents, frequents := float64(max(o.lens[recent], 1)), float64(max(o.lens[frequent], 1))
	q := frequent
	switch o.ghosts.take(r.hash, o.ghostLens()) {
	case recent:
		o.recentTarget += max(1, recents/frequents)
	case frequent:
		o.recentTarget -= max(1, frequents/recents)
	default:
		q = recent
	}
	all := recents + frequents
	o.recentTarget = min(max(o.recentTarget, minRecent*all), maxRecent*all)
	o.push(q, r)
}

// shrink frees the unused elements of the queues, and the ghosts. The records keep their order.
func (o *order) shrink() {
	var records []*record
	o.each(func(r *record) { records = append(records, r) })
	*o = order{queues: queues{find: o.find}, recentTarget: o.recentTarget}
	for _, r := range records {
		touched := r.touched()
		o.push(r.queue, r)
		if touched {
			r.touch()
		}
	}
}

// refresh moves a record to the end of its queue.
func (o *order) refresh(r *record) { o.move(r.queue, r) }

// promote moves a record that was read to the end of the frequent queue.
func (o *order) promote(r *record) {
	r.untouch()
	o.move(frequent, r)
}

// next returns the record to evict next, or nil if there is none but the one to keep.
func (o *order) next(keep *record) *record {
	q := frequent
	if float64(o.lens[recent]) >= o.recentTarget {
		q = recent
	}
	if r := o.firstExcept(keep, q); r != nil {
		return r
	}
	return o.firstExcept(keep, 1-q)
}

// skippedOrNext is next, but the skipped records come first.
func (o *order) skippedOrNext(keep *record) *record {
	if r := o.firstExcept(keep, skipped); r != nil {
		return r
	}
	return o.next(keep)
}

// firstExcept returns the first record of a queue that is not the one to keep, or nil.
func (o *order) firstExcept(keep *record, q queue) *record {
	r := o.first(q)
	if r != nil && r == keep {
		o.refresh(r)
		if r = o.first(q); r == keep {
			return nil
		}
	}
	return r
}

// inLineWith returns how many records wait for eviction together with one that is next, itself included.
func (o *order) inLineWith(r *record) int {
	count := o.lens[recent] + o.lens[frequent]
	if r.queue >= queueCount {
		count += o.lens[r.queue]
	}
	return count
}

// evicted makes a ghost of a record, before the record is removed. One that was parked or skipped counts as recent.
// A backup that went before its turn leaves none.
func (o *order) evicted(r *record, end ghostEnd) {
	switch {
	case r.queue < queueCount:
		o.ghosts.add(r.hash, r.queue, o.ghostLens(), end)
	case r.queue <= skipped:
		o.ghosts.add(r.hash, recent, o.ghostLens(), end)
	}
}

func (o *order) ghostLens() [queueCount]int { return [queueCount]int(o.lens[:queueCount]) }
