package wire

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestReceiptsFollowThePeersReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const frames, each = 20, 50 * time.Millisecond
		s := serve(t, newPipes(), Config{}, func(*Conn, Request) { time.Sleep(each) })
		c := dial(t, s, Config{Receipts: true}, nil)
		begin := time.Now()
		for range frames {
			if err := c.Send(1, make([]byte, receiptEvery)); err != nil {
				t.Fatal(err)
			}
		}
		const half = frames * each / 2
		time.Sleep(half)
		if b := c.Backlog(); b.Age != half || (b.Wait-half).Abs() > 2*each {
			t.Errorf("with %v to go, the backlog is %+v", half, b)
		}
		c.AwaitReceipt(t.Context())
		if took := time.Since(begin); took < 2*half || took > 2*half+each || c.Backlog() != (Backlog{}) {
			t.Errorf("the receipt came after %v, and has left %+v", took, c.Backlog())
		}
		if c.OnItsWay(time.Since(begin)) || !c.OnItsWay(0) {
			t.Error("a receipt must cover the frames before it, and no others")
		}
		c.Close()
		if c.OnItsWay(0) {
			t.Error("a frame is on its way on a connection that has ended")
		}
	})
}

// answerKeepAlives is a peer that sends what answer makes of the body of each keep-alive.
func answerKeepAlives(peer net.Conn, answer func(body []byte) []byte) {
	defer peer.Close()
	for {
		var f frame
		head := make([]byte, headSize)
		if _, err := io.ReadFull(peer, head); err != nil {
			return
		}
		_, _ = f.parse(head, DefaultMaxFrame)
		body := make([]byte, f.size-headSize)
		_, _ = io.ReadFull(peer, body) // the next read fails too
		if f.typ == typeKeepAlive {
			_, _ = peer.Write(answer(body))
		}
	}
}

func TestBacklogEndsIfTheLastReceiptIsLost(t *testing.T) {
	answers := 0
	answer := func(body []byte) []byte {
		answers++
		if answers == 3 {
			return nil
		}
		return appendFrame(nil, 0, typeAlive, 0, body)
	}
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		accepted := rawAccept(t, p, opening{maxFrame: DefaultMaxFrame})
		c, err := Dial(t.Context(), "", Config{Receipts: true, Dial: p.dial}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for range 2 {
			_ = c.Send(1, make([]byte, 1<<20))
		}
		if c.Backlog().Bytes < 2<<20 {
			t.Errorf("before it reads, the backlog is %+v", c.Backlog())
		}
		go answerKeepAlives(<-accepted, answer) // ends with the connection
		time.Sleep(askAgainAfter)
		c.Backlog()
		synctest.Wait()
		if b := c.Backlog(); b.Bytes > 0 || c.Err() != nil {
			t.Errorf("the backlog is %+v, and the error %v", b, c.Err())
		}
	})
}
