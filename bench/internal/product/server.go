package product

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
)

// Redis is the name of redis-server where the client does not matter.
const Redis = "Redis"

// Server is one or more processes that speak the Redis protocol and have the same keys.
type Server struct {
	Name string
	// Addr is that of the first process. Client is connected to it.
	Addr   string
	Client *redis.Client
	// HTTP and Peers are further addresses of each process of cmd/peercache.
	HTTP, Peers []string

	clients []*redis.Client // one for each process
	parts   []*Part
}

func (s *Server) add(addr string, p *Part) {
	c := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Minute, WriteTimeout: time.Minute, MaxRetries: -1})
	s.clients, s.parts = append(s.clients, c), append(s.parts, p)
	s.Addr, s.Client = s.clients[0].Options().Addr, s.clients[0]
}

// Stop ends all processes.
func (s *Server) Stop() {
	for i, p := range s.parts {
		_ = s.clients[i].Close()
		p.Close()
	}
}

// Usage adds up what all processes have used.
func (s *Server) Usage() (Usage, error) {
	var sum Usage
	for _, p := range s.parts {
		u, err := p.Usage()
		if err != nil {
			return Usage{}, err
		}
		sum.CPU, sum.RSS, sum.PeakRSS = sum.CPU+u.CPU, sum.RSS+u.RSS, sum.PeakRSS+u.PeakRSS
	}
	return sum, nil
}

// Has waits until every process counts that many keys. A replica of Redis may lag behind.
func (s *Server) Has(ctx context.Context, keys int) error {
	return poll(ctx, func() error {
		for i, c := range s.clients {
			n, err := c.DBSize(ctx).Result()
			if err != nil {
				return err
			}
			if n != int64(keys) {
				return fmt.Errorf("process %d has %d keys, not %d", i, n, keys)
			}
		}
		return nil
	})
}

// StartRedis starts redis-server, and further ones as its replicas.
func StartRedis(ctx context.Context, processes int) (*Server, error) {
	s := &Server{Name: Redis}
	for i := range processes {
		part, err := serveRedis(ctx, Place{Index: i}, []json.RawMessage{[]byte(strconv.Quote(s.Addr))})
		if err != nil {
			s.Stop()
			return nil, err
		}
		s.add(part.Where.(string), part)
	}
	return s, nil
}

// BuildNode builds cmd/peercache into a folder, and returns the program's path. The library must be in
// the parent of the working directory.
func BuildNode(ctx context.Context, dir string) (string, error) {
	path := filepath.Join(dir, "peercache")
	cmd := exec.CommandContext(ctx, "go", "build", "-C", "..", "-o", path, "./cmd/peercache")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building cmd/peercache: %w: %s", err, out)
	}
	return path, nil
}

// StartNodes starts a cluster of cmd/peercache. All nodes get these flags.
func StartNodes(path string, nodes int, flags ...string) (*Server, error) {
	ports, err := freePorts(4 * nodes)
	if err != nil {
		return nil, err
	}
	at := func(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
	s, gossip := &Server{Name: Peercache}, ports[nodes:]
	for i := range nodes {
		s.Peers, s.HTTP = append(s.Peers, at(ports[2*nodes+i])), append(s.HTTP, at(ports[3*nodes+i]))
		args := []string{"-name", fmt.Sprint("n", i), "-redis", at(ports[i]), "-bind", at(gossip[i]), "-peer", s.Peers[i], "-http", s.HTTP[i]}
		if i > 0 {
			args = append(args, "-join", at(gossip[0]))
		}
		prog, err := startProgram(ports[i], path, append(args, flags...)...)
		if err != nil {
			s.Stop()
			return nil, err
		}
		s.add(prog.addr, &Part{Usage: prog.usage, Close: prog.stop})
	}
	return s, nil
}
