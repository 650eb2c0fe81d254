package pubsub

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// A node has one limit for the unread messages of all its subscribers. Subscribers share a message's bytes, so those
// count only once. Otherwise one long message for many subscribers would exceed the limit.

// parcel is the single copy of a message that the buffers of this node's subscribers share.
type parcel struct {
	channel, payload string
	sharded          bool
	holders          atomic.Int32 // number of references to the parcel from subscribers' buffers
}

func (p *parcel) size() int { return len(p.channel) + len(p.payload) }

// backlogs counts the bytes that wait for a node's subscribers. Its brake's lock is taken after a buffer's.
type backlogs struct {
	brake
	bytes  atomic.Int64
	calmAt atomic.Int64 // publishers wait until bytes falls below this value; 0 if they do not wait
}

// share accounts for a message that is added to one more buffer. Its channel and payload count only for the first.
func (a *backlogs) share(p *parcel) {
	if p.holders.Add(1) == 1 {
		a.add(overhead + p.size())
	} else {
		a.add(overhead)
	}
}

// unshare accounts for a message that leaves a buffer. Its channel and payload count until it has left the last one.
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

// watchForBurst makes publishers wait if a burst has filled all buffers together to half of limit, until they are down
// to a quarter. Call it after delivering a message, with the number of bytes that were buffered before.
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
