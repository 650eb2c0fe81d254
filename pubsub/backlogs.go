package pubsub

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// A node has one limit for the backlogs of all its subscribers. They share the bytes of a message, so these count
// once. Otherwise one long message for many subscribers would be over the limit.

// parcel is a message on this node.
type parcel struct {
	channel, payload string
	sharded          bool
	holders          atomic.Int32 // the backlogs that have it
}

func (p *parcel) size() int { return len(p.channel) + len(p.payload) }

// backlogs counts the bytes that wait for a node's subscribers. Its brake's lock is taken after a buffer's.
type backlogs struct {
	brake
	bytes  atomic.Int64
	calmAt atomic.Int64 // publishers wait until bytes is below it; 0 if they do not wait
}

// share counts a message in one more backlog.
func (a *backlogs) share(p *parcel) {
	if p.holders.Add(1) == 1 {
		a.add(overhead + p.size())
	} else {
		a.add(overhead)
	}
}

// unshare is the opposite of share.
func (a *backlogs) unshare(p *parcel) {
	if p.holders.Add(-1) == 0 {
		a.add(-overhead - p.size())
	} else {
		a.add(-overhead)
	}
}

func (a *backlogs) add(bytes int) {
	if a.bytes.Add(int64(bytes)) < a.calmAt.Load() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.releaseIfCalm()
	}
}

func (a *backlogs) releaseIfCalm() {
	if a.bytes.Load() < a.calmAt.Load() {
		a.calmAt.Store(0)
		a.releasePublishers()
	}
}

// watchForBurst comes after a message was added to bytes that were there before. If a burst has filled half of the
// limit, publishers wait until a quarter is left.
func (a *backlogs) watchForBurst(before, limit int64, now time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if before < limit/4 {
		a.since = now
	}
	if a.bytes.Load() > limit/2 {
		a.holdPublishers(now)
		a.calmAt.Store(limit / 4)
		a.releaseIfCalm() // the readers may have caught up before they could see calmAt
	}
}

// maxPayload is the longest payload that the members' settings allow.
func (b *Bus) maxPayload() int { return max(MaxPayload, b.host.MaxValue()) }

// maxBuffer is how many bytes may wait for one subscriber.
func (b *Bus) maxBuffer() int { return MaxBuffer + 4*(b.maxPayload()-MaxPayload) }

// maxBuffered is how many bytes may wait for all subscribers.
func (b *Bus) maxBuffered() int64 { return max(b.host.Memory/4, 2*int64(b.maxBuffer())) }

// shed drops the largest backlogs if all together are over the limit. It frees an eighth of the limit, so
// that it need not look at all subscriptions for each message.
func (b *Bus) shed() {
	limit := b.maxBuffered()
	if b.backlogs.bytes.Load() <= limit {
		return
	}
	type candidate struct {
		*buffer
		size int
	}
	var candidates []candidate
	for s := range b.subscriptions {
		if size := s.buffer.backlog(); size > 0 {
			candidates = append(candidates, candidate{&s.buffer, size})
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.size, a.size) })
	why := fmt.Errorf("%w: it had the largest backlog, and all subscribers of a node may have %d bytes", ErrOverflow, limit)
	for _, c := range candidates {
		if b.backlogs.bytes.Load() <= limit-limit/8 {
			return
		}
		c.mu.Lock()
		c.overflow(why)
		c.mu.Unlock()
		b.stats.Overflows++
		b.stats.Gaps++
	}
}
