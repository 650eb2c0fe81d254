package fleet

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"
)

const (
	// requestTimeout is longer than a node takes for any call.
	requestTimeout = 10 * time.Second
	// LateAfter is how long a call may take before a Client counts it as late.
	LateAfter = time.Second
)

// Client calls nodes over HTTP. It never retries.
type Client struct {
	http *http.Client
	late atomic.Int64
}

// NewClient returns a client. The caller has to close it.
func NewClient() *Client {
	// The transport keeps spare connections that it has never used. A node closes those after 5 s, maybe just as a request begins.
	transport := &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: 2 * time.Second}
	return &Client{http: &http.Client{Timeout: requestTimeout, Transport: transport}}
}

// Late returns how many answers took longer than LateAfter.
func (c *Client) Late() int { return int(c.late.Load()) }

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Reply is what a node answered.
type Reply struct {
	Status int
	From   string // the header Peercache-From
	Body   []byte
	Took   time.Duration
}

// Call makes one request. It returns an answer with any status without an error.
func (c *Client) Call(ctx context.Context, n *Node, method, path string, body []byte) (Reply, error) {
	begin := time.Now()
	req, err := http.NewRequestWithContext(ctx, method, n.URL+path, bytes.NewReader(body))
	if err != nil {
		return Reply{}, err
	}
	req.Header.Set("Authorization", "Bearer "+n.token)
	res, err := c.http.Do(req)
	if err != nil {
		return Reply{}, fmt.Errorf("%s: %w", n.Name, err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		return Reply{}, fmt.Errorf("%s: %s %s: %w", n.Name, method, path, err)
	}
	took := time.Since(begin)
	if took > LateAfter {
		c.late.Add(1)
	}
	return Reply{res.StatusCode, res.Header.Get("Peercache-From"), b, took}, nil
}

// Want is Call, with an error for any other status.
func (c *Client) Want(ctx context.Context, status int, n *Node, method, path string, body []byte) (Reply, error) {
	r, err := c.Call(ctx, n, method, path, body)
	if err == nil && r.Status != status {
		err = fmt.Errorf("%s: %s %s: answered %d, want %d: %.200s", n.Name, method, path, r.Status, status, bytes.TrimSpace(r.Body))
	}
	return r, err
}

// read makes a request that is answered with a JSON document.
func (c *Client) read(ctx context.Context, n *Node, method, path string, body []byte, into any) error {
	r, err := c.Want(ctx, http.StatusOK, n, method, path, body)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(r.Body, into); err != nil {
		return fmt.Errorf("%s: %s %s: %w", n.Name, method, path, err)
	}
	return nil
}

// Owner asks a node for the owner of a key.
func (c *Client) Owner(ctx context.Context, n *Node, cache, key string) (string, error) {
	var w struct {
		Owner string `json:"owner"`
	}
	err := c.read(ctx, n, http.MethodGet, "/v1/where?"+url.Values{"cache": {cache}, "key": {key}}.Encode(), nil, &w)
	return w.Owner, err
}

// Backups returns the names of the nodes that have copies of a key, as one node sees it.
func (c *Client) Backups(ctx context.Context, n *Node, cache, key string) ([]string, error) {
	var w struct {
		Backups []string `json:"backups"`
	}
	err := c.read(ctx, n, http.MethodGet, "/v1/where?"+url.Values{"cache": {cache}, "key": {key}}.Encode(), nil, &w)
	return w.Backups, err
}

// Slots are the equal parts into which a cluster divides all keys.
type Slots struct {
	Members  int `json:"members"` // that the node sees
	Backups  int `json:"backups"` // of each slot
	All      int `json:"slots"`
	Active   int `json:"slots_active"`    // owned by the node
	BackedUp int `json:"slots_backed_up"` // of these, with all their backups
}

// Slots returns the slots of a node.
func (c *Client) Slots(ctx context.Context, n *Node) (s Slots, err error) {
	err = c.read(ctx, n, http.MethodGet, "/v1/stats", nil, &s)
	return s, err
}

// Malformed returns how many messages of other nodes a node has not understood.
func (c *Client) Malformed(ctx context.Context, n *Node) (int, error) {
	var s struct {
		Malformed int `json:"malformed"`
	}
	err := c.read(ctx, n, http.MethodGet, "/v1/stats", nil, &s)
	return s.Malformed, err
}

// ColdBytes returns what a node's cold entries take.
func (c *Client) ColdBytes(ctx context.Context, n *Node) (int64, error) {
	var s struct {
		Store struct {
			ColdBytes int64 `json:"cold_bytes"`
		} `json:"store"`
	}
	err := c.read(ctx, n, http.MethodGet, "/v1/stats", nil, &s)
	return s.Store.ColdBytes, err
}

// AwaitReady waits until all nodes serve and see each other.
func (c *Client) AwaitReady(ctx context.Context, all []*Node) {
	Await(ctx, 30*time.Second, "not all nodes see each other", func() (bool, error) {
		for _, n := range all {
			if r, err := c.Call(ctx, n, http.MethodGet, "/readyz", nil); err != nil || r.Status != http.StatusOK {
				return false, err
			}
			if s, err := c.Slots(ctx, n); err != nil || s.Members != len(all) {
				return false, err
			}
		}
		return true, nil
	})
}

// AwaitBackups waits until every slot has all its backups, and returns how long that took.
func (c *Client) AwaitBackups(ctx context.Context, all []*Node) time.Duration {
	return c.awaitSlots(ctx, all, "not all slots have their backups", func(s Slots) int { return s.BackedUp })
}

// AwaitServed waits until every slot has an owner that serves it, and returns how long that
// took.
func (c *Client) AwaitServed(ctx context.Context, all []*Node) time.Duration {
	return c.awaitSlots(ctx, all, "not all slots are served", func(s Slots) int { return s.Active })
}

func (c *Client) awaitSlots(ctx context.Context, all []*Node, what string, count func(Slots) int) time.Duration {
	return Await(ctx, time.Minute, what, func() (bool, error) {
		sum, slots := 0, 0
		for _, n := range all {
			s, err := c.Slots(ctx, n)
			if err != nil || s.Members != len(all) {
				return false, err
			}
			sum, slots = sum+count(s), s.All
		}
		return sum == slots, nil
	})
}
