package product

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/pubsub"
)

// channel is the one that all messages go to.
const channel = "bench"

// Bus is a product's publish and subscribe.
type Bus struct {
	// Publish returns the number of subscribers.
	Publish func(ctx context.Context, payload string) (int, error)
	// Subscribe returns once the subscription is in force. One goroutine then calls got for each message,
	// until ctx ends or the part is closed. An error says that messages may be lost.
	Subscribe func(ctx context.Context, got func(payload string, err error)) error
}

func peercacheBus(n *cluster.Node) *Bus {
	bus := pubsub.Open(n)
	return &Bus{
		Publish: func(ctx context.Context, payload string) (int, error) { return bus.Publish(ctx, channel, payload) },
		Subscribe: func(ctx context.Context, got func(string, error)) error {
			sub, err := bus.Subscribe(ctx, channel)
			if err != nil {
				return err
			}
			go func() { // ends with ctx
				for m, err := range sub.Messages() {
					got(m.Payload, err)
				}
			}()
			return nil
		},
	}
}

func rueidisBus(c rueidis.Client) *Bus {
	return &Bus{
		Publish: func(ctx context.Context, payload string) (int, error) {
			n, err := c.Do(ctx, c.B().Publish().Channel(channel).Message(payload).Build()).AsInt64()
			return int(n), err
		},
		// A hook runs in the goroutine that reads the connection, which is rueidis's cheapest way.
		Subscribe: func(ctx context.Context, got func(string, error)) error {
			conn, release := c.Dedicate()
			context.AfterFunc(ctx, release)
			conn.SetPubSubHooks(rueidis.PubSubHooks{OnMessage: func(m rueidis.PubSubMessage) { got(m.Message, nil) }})
			return conn.Do(ctx, conn.B().Subscribe().Channel(channel).Build()).Error()
		},
	}
}

func goRedisBus(c *redis.Client) *Bus {
	return &Bus{
		Publish: func(ctx context.Context, payload string) (int, error) {
			n, err := c.Publish(ctx, channel, payload).Result()
			return int(n), err
		},
		Subscribe: func(ctx context.Context, got func(string, error)) error {
			sub := c.Subscribe(ctx, channel)
			if _, err := sub.Receive(ctx); err != nil {
				return errors.Join(err, sub.Close())
			}
			context.AfterFunc(ctx, func() { _ = sub.Close() })
			go func() { // ends with the connection
				for {
					m, err := sub.ReceiveMessage(ctx)
					if err != nil {
						got("", err)
						return
					}
					got(m.Payload, nil)
				}
			}()
			return nil
		},
	}
}
