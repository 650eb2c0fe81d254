package wire

import (
	"bytes"
	"context"
	"testing"
	"time"
)

func callWithRoom(ctx context.Context, c *Conn, body, room []byte) ([]byte, error) {
	p, err := c.Begin(ctx, 1, body, room, time.Minute, 0)
	if err != nil {
		return nil, err
	}
	p.Flush()
	reply, _, err := p.Wait(ctx)
	return reply, err
}

func TestReplyUsesTheRoom(t *testing.T) {
	c := dial(t, serve(t, nil, Config{}, echo), Config{}, nil)
	room := make([]byte, 100)
	for size, fits := range map[int]bool{1: true, 100: true, 101: false, 2 * fullRead: false} {
		body := bytes.Repeat([]byte{byte(size) | 1}, size)
		reply, err := callWithRoom(context.Background(), c, body, room)
		if err != nil || !bytes.Equal(reply, body) {
			t.Fatalf("%d bytes: got %d bytes, %v", size, len(reply), err)
		}
		if inRoom := &reply[0] == &room[0]; inRoom != fits {
			t.Errorf("a reply of %d bytes is in the room: %v", size, inRoom)
		}
	}
}

func TestLateReplyLeavesTheRoomAlone(t *testing.T) {
	ctx, giveUp := context.WithCancel(context.Background())
	defer giveUp()
	var first uint32
	c := dial(t, serve(t, nil, Config{}, func(c *Conn, r Request) {
		if first == 0 {
			first = r.ID
			giveUp()
			return
		}
		_ = c.Reply(first, []byte("late"))
		_ = c.Reply(r.ID, []byte("next"))
	}), Config{}, nil)
	room := []byte("mine")
	if reply, err := callWithRoom(ctx, c, nil, room); err == nil || reply != nil {
		t.Fatalf("a call that was given up has returned %q, %v", reply, err)
	}
	if reply, _, err := c.Call(context.Background(), 1, nil, time.Minute); err != nil || string(reply) != "next" {
		t.Fatalf("the next call has returned %q, %v", reply, err)
	}
	if string(room) != "mine" {
		t.Errorf("the room has %q", room)
	}
}
