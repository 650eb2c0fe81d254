//go:build unix

package main

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// state is what the shop has told the user of a session. It only rises.
type state = int32

const (
	signedIn   state = iota // the login has succeeded
	signingOut              // a logout has begun or failed, so either answer is right
	signedOut               // a logout has succeeded
)

type ticket struct {
	cookie *http.Cookie
	state  atomic.Int32
}

// crowd logs in and out on three replicas, and checks that all of them agree with what users were told.
type crowd struct {
	client   http.Client
	replicas [3]atomic.Pointer[process] // nil: the load balancer sends nothing there
	resting  atomic.Bool                // no new requests begin

	logins, logouts, failures atomic.Int64 // answers to users
	checks, lost, undead      atomic.Int64 // pages that were judged, and the wrong ones

	mu      sync.Mutex // guards the lists
	all     []*ticket
	leaving []*ticket // will log out
	news    []*ticket // one for each login and logout that has succeeded
}

func newCrowd(t *testing.T) *crowd {
	c := &crowd{client: http.Client{
		Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 16},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	t.Cleanup(c.client.CloseIdleConnections)
	return c
}

// run keeps each replica busy with visitors and a checker until the test ends. A paused replica
// holds up only its own, and answers them when it wakes.
func (c *crowd) run(t *testing.T) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	ctx := t.Context()
	repeat := func(replica int, step func(*process)) {
		running.Go(func() { // ends with the test
			for pace := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-pace {
				if p := c.replicas[replica].Load(); p != nil && !c.resting.Load() {
					step(p)
				}
			}
		})
	}
	for replica := range c.replicas {
		for range 3 {
			repeat(replica, func(p *process) {
				c.login(ctx, p)
				c.logout(ctx, p)
			})
		}
		next := 0
		repeat(replica, func(p *process) {
			for _, s := range c.list(&c.news)[next:] {
				if c.replicas[replica].Load() != p || !c.check(ctx, p, s) {
					return
				}
				next++
			}
		})
	}
}

// list returns one of the lists that only grow.
func (c *crowd) list(l *[]*ticket) []*ticket {
	c.mu.Lock()
	defer c.mu.Unlock()
	return *l
}

// send returns the answer to a request and its body. The status is 0 if there is no answer.
func (c *crowd) send(ctx context.Context, method, url, form string, cookie *http.Cookie) (*http.Response, string) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+url, strings.NewReader(form))
	if err != nil {
		return new(http.Response), err.Error()
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if cookie != nil {
		r.AddCookie(cookie)
	}
	res, err := c.client.Do(r)
	if err != nil {
		return new(http.Response), err.Error()
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return new(http.Response), err.Error()
	}
	return res, string(body)
}

func (c *crowd) login(ctx context.Context, p *process) {
	res, _ := c.send(ctx, "POST", p.shop+"/login", "login=ada&password=lovelace", nil)
	if res.StatusCode != http.StatusSeeOther {
		c.failures.Add(1)
		return
	}
	s := new(ticket) // without a cookie, it counts as lost
	if cookies := res.Cookies(); len(cookies) > 0 {
		s.cookie = cookies[0]
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all, c.news = append(c.all, s), append(c.news, s)
	if c.logins.Add(1)%4 != 0 { // the others stay to the end
		c.leaving = append(c.leaving, s)
	}
}

// logout ends a session of any age, which any replica has made. After a failure the user tries again later.
func (c *crowd) logout(ctx context.Context, p *process) {
	s := c.takeLeaving()
	if s == nil {
		return
	}
	s.state.Store(signingOut)
	res, _ := c.send(ctx, "POST", p.shop+"/logout", "", s.cookie)
	c.mu.Lock()
	defer c.mu.Unlock()
	if res.StatusCode != http.StatusSeeOther {
		c.failures.Add(1)
		c.leaving = append(c.leaving, s)
		return
	}
	s.state.Store(signedOut)
	c.logouts.Add(1)
	c.news = append(c.news, s)
}

// takeLeaving leaves some sessions waiting, so that their login and logout lie on both sides of a fault.
func (c *crowd) takeLeaving() *ticket {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.leaving) < 100 {
		return nil
	}
	i := rand.N(len(c.leaving))
	s := c.leaving[i]
	c.leaving = slices.Delete(c.leaving, i, i+1)
	return s
}

// check asks a replica about a session, and counts a wrong answer. It returns false after an error.
func (c *crowd) check(ctx context.Context, p *process, s *ticket) bool {
	before := s.state.Load()
	res, page := c.send(ctx, "GET", p.shop, "", s.cookie)
	if res.StatusCode != http.StatusOK {
		return false
	}
	c.checks.Add(1)
	if s.state.Load() == signedIn && !strings.Contains(page, "Hello Ada") {
		c.lost.Add(1)
	}
	if before == signedOut && !strings.Contains(page, loggedOut) {
		c.undead.Add(1)
	}
	return true
}
