package node

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/retry"
	"github.com/peercache/peercache/internal/node/server"
)

// readGroup is the reads of a batch whose first attempts share one request to another member.
type readGroup struct {
	owner *members.Holder
	calls []*batchCall
}

func (g readGroup) isDone() bool {
	return !slices.ContainsFunc(g.calls, func(c *batchCall) bool { return !c.done })
}

// addToGroup adds a read to the last group of its owner, or to a new one.
func (b *batch) addToGroup(groups []readGroup, c *batchCall) []readGroup {
	owner := c.attempt.owner
	at := len(groups) - 1
	for at >= 0 && groups[at].owner != owner {
		at--
	}
	if at < 0 || len(groups[at].calls) == codec.MaxGetMany {
		room := min(2*len(b.calls)/len(c.attempt.view.Holders), codec.MaxGetMany)
		at = len(groups)
		groups = append(groups, readGroup{owner, make([]*batchCall, 0, room)})
	}
	groups[at].calls = append(groups[at].calls, c)
	return groups
}

// readGroup sends the request of a group. The reads that this does not answer go on alone.
func (b *batch) readGroup(ctx context.Context, g readGroup, when gate.Timing) {
	if g.calls[0].namespace.Number != registry.Unlisted { // only a single read gives the cache its number
		b.askUntilThereIsRoom(ctx, g, when)
	}
	for _, c := range g.calls {
		if !c.done {
			b.goOnAlone(c, when)
		}
	}
}

// askUntilThereIsRoom repeats the request of a group while its owner puts it off. The reads stay
// together, because an owner would send small values at once.
func (b *batch) askUntilThereIsRoom(ctx context.Context, g readGroup, when gate.Timing) {
	var past retry.Past
	_ = b.n.Gate.Repeat(ctx, when, &past, func(when gate.Timing) gate.Outcome { // the reads that go on alone meet the same error
		t := attempt{view: b.n.members.View(), owner: g.owner, askedAt: when.Now}
		if putOff := b.askHedged(ctx, g); !putOff {
			return gate.Outcome{}
		}
		when.Now = b.n.clock.Uptime()
		t.notePutOff(&g.calls[0].op, when)
		g.calls = slices.DeleteFunc(slices.Clone(g.calls), func(c *batchCall) bool { return c.done }) // backups have answered these
		if !t.barred && len(g.calls) > 0 {
			return gate.Outcome{Attempt: retry.Attempt{Call: retry.Read, Err: t.err}, View: t.view}
		}
		for _, c := range g.calls {
			b.deliver(c, g.owner, t.err)
		}
		return gate.Outcome{}
	})
}

// askTogether makes one attempt for all reads of a group, and delivers the answers that are final.
func (b *batch) askTogether(ctx context.Context, g readGroup) (putOff bool) {
	t := b.beginTogether(ctx, g, 0)
	return b.finishTogether(ctx, g, &t)
}

// groupAttempt is the attempt of a group.
type groupAttempt struct {
	attempt
	buf *[]byte // has the request, and gets the reply
}

// beginTogether sends the request of askTogether. finishTogether must follow.
func (b *batch) beginTogether(ctx context.Context, g readGroup, patience time.Duration) groupAttempt {
	n, first := b.n, g.calls[0]
	buf := n.buffers.Take()
	now := n.clock.Uptime()
	want := first.want
	want.Extend = n.wantsExtension(&first.op, now)
	*buf = codec.AppendGetMany(*buf, first.namespace.Name, want, len(g.calls))
	for _, c := range g.calls {
		c.attempt.fill = n.slots.Begin(c.ref(), g.owner.ID, c.want.Near, now)
		*buf = codec.AppendString(*buf, c.key)
	}
	t := groupAttempt{attempt{owner: g.owner}, buf}
	t.request, t.err = g.owner.Peer.Start(ctx, codec.KindGetMany, *buf, *buf, n.Gate.Timeout(ctx), patience)
	t.sent = t.err == nil
	t.request.Flush()
	return t
}

// finishTogether waits for the answers of a group. It does nothing if the request was not sent, or is finished.
func (b *batch) finishTogether(ctx context.Context, g readGroup, t *groupAttempt) (putOff bool) {
	if !t.sent {
		return false
	}
	t.sent = false
	n := b.n
	defer n.buffers.Give(t.buf)
	reply, err := t.request.Finish(ctx)
	if err != nil {
		return server.IsPutOff(err)
	}
	*t.buf = reply // the next reply of this size has room
	answers := codec.NewDecoder(reply)
	for _, c := range g.calls {
		a := &c.answer
		if err := n.decodeAnswer(answers.Bytes(), a, g.owner.ID); err != nil {
			continue
		}
		a.Value = slices.Clip(bytes.Clone(a.Value)) // the reply's memory is used again
		n.endRead(&c.attempt.fill, a, c.want.Load)
		if !n.needsAnother(&c.op, a, &c.attempt) {
			b.deliver(c, g.owner, n.answerError(a))
		}
	}
	return false
}
