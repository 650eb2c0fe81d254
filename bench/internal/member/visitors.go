package member

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
)

// viewFor is how long a page may take.
const viewFor = 20 * time.Second

// listen serves the pages of a prepared work on loopback, and returns their URL.
func (m *member) listen(name string) (string, error) {
	w := m.work[name]
	if w == nil || w.pages == nil {
		return "", errNone
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	server := &http.Server{Handler: w.pages}
	go func() { _ = server.Serve(listener) }() // ends with the process; if it ends earlier, the views fail
	return "http://" + listener.Addr().String(), nil
}

// Visitors returns the page views of a work's users. Each goes to a random replica, over connections that
// stay open, as those of a load balancer do.
func Visitors(w Work, urls []string, callers int) load.Call {
	client := &http.Client{Timeout: viewFor, Transport: &http.Transport{MaxIdleConnsPerHost: callers}}
	draws := w.draws()
	var next atomic.Uint64
	return func(ctx context.Context, rnd *rand.Rand) (time.Time, error) {
		token := load.Key(int(draws[next.Add(1)%uint64(len(draws))]))
		url := urls[rnd.IntN(len(urls))]
		return since(func() error { return visit(ctx, client, url, token) })
	}
}

func visit(ctx context.Context, client *http.Client, url, token string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Header = cookieOf(token)
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	return checkPage(token, response.StatusCode, string(page))
}
