package harness

import (
	"context"
	"net"

	"github.com/peercache/peercache/cluster"
)

// WrapConns wraps all connections of a simulated node. Two members share the connection that the lower ID
// has dialed, so a test that wraps only the dialed or only the accepted ones misses some members.
func WrapConns(cfg *cluster.Config, wrap func(net.Conn) net.Conn) {
	WrapDialed(cfg, wrap)
	WrapAccepted(cfg, wrap)
}

// WrapDialed wraps the connections that a simulated node dials.
func WrapDialed(cfg *cluster.Config, wrap func(net.Conn) net.Conn) {
	dial := Env(cfg).Dial
	Env(cfg).Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return wrap(c), nil
	}
}

// WrapAccepted wraps the connections that a simulated node accepts.
func WrapAccepted(cfg *cluster.Config, wrap func(net.Conn) net.Conn) {
	listen := Env(cfg).Listen
	Env(cfg).Listen = func(ctx context.Context, network, addr string) (net.Listener, error) {
		ln, err := listen(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return wrappingListener{ln, wrap}, nil
	}
}

type wrappingListener struct {
	net.Listener
	wrap func(net.Conn) net.Conn
}

func (l wrappingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.wrap(c), nil
}
