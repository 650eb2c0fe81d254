//go:build unix

package database

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

const (
	quoteTimeout = time.Second     // the ChangeTimeout
	standbyDelay = 5 * time.Second // it outlasts a failover, and the marks of a cache without SourceLag
	sourceLag    = 7 * time.Second
)

// quote is a price, and where its loader has read it.
type quote struct {
	Price       int
	FromStandby bool
}

// quoteCache is a shared or a local cache. A key is a product's ID, which may go on after a comma. That ID is its tag.
type quoteCache interface {
	Name() string
	Get(ctx context.Context, key string) (quote, error)
	ForKeys(keys ...string) cluster.Target
	ForTags(tags ...string) cluster.Target
}

// quoteService has the same prices in each kind of cache. Its loaders read a standby.
type quoteService struct {
	primary, standby *sql.DB
	node             *cluster.Node
	byKey, byTag     []quoteCache
}

func (s *quoteService) load(ctx context.Context, key string) (quote, error) {
	db := s.standby
	if cluster.ChangedLately(ctx) {
		db = s.primary
	}
	price, err := queryPrice(ctx, db, categoryOf(key))
	return quote{price, db == s.standby}, err
}

func (s *quoteService) openCaches() error {
	keyTags := func(key string) []string { return []string{categoryOf(key)} }
	tags := func(key string, _ quote) []string { return keyTags(key) }
	for _, kind := range []string{"keys", "KeyTags", "Tags"} {
		o, list := cluster.Options[quote]{Load: s.load, LoadContext: noValues, ChangeTimeout: quoteTimeout, SourceLag: sourceLag}, &s.byTag
		switch kind {
		case "keys":
			list = &s.byKey
		case "KeyTags":
			o.KeyTags = keyTags
		case "Tags":
			o.Tags = tags
		}
		shared, sharedErr := cluster.NewCache(s.node, "shared "+kind, o)
		own, ownErr := local.New(s.node, "local "+kind, local.Options[string, quote]{
			Load: o.Load, ChangeTimeout: o.ChangeTimeout, SourceLag: o.SourceLag, KeyTags: o.KeyTags, Tags: o.Tags,
		})
		if err := errors.Join(sharedErr, ownErr); err != nil {
			return err
		}
		*list = append(*list, shared, own)
	}
	return nil
}

// quotes returns what each cache has for a key.
func (s *quoteService) quotes(ctx context.Context, key string) (map[string]quote, error) {
	all := make(map[string]quote)
	for _, c := range slices.Concat(s.byKey, s.byTag) {
		got, err := c.Get(ctx, key)
		if err != nil {
			return nil, err
		}
		all[c.Name()] = got
	}
	return all, nil
}

// raise raises a price in a transaction. With die, the process is killed just after its commit.
func (s *quoteService) raise(ctx context.Context, id string, die bool) error {
	tx, err := s.primary.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "UPDATE products SET price = price + 1 WHERE id = $1", id); err != nil {
		return err
	}
	var targets []cluster.Target
	for _, c := range s.byKey {
		targets = append(targets, c.ForKeys(id))
	}
	for _, c := range s.byTag {
		targets = append(targets, c.ForTags(id))
	}
	return s.node.Change(ctx, func(ctx context.Context) error {
		if _, err := s.quotes(ctx, id); err != nil { // reads at the worst moment
			return err
		}
		err := tx.Commit()
		if err == nil && die {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {} // the signal is on its way
		}
		return err
	}, targets...)
}

// runQuoteReplica is runReplica for a quoteService.
func runQuoteReplica(primary string, join []string) error {
	var s quoteService
	var primaryErr, standbyErr, nodeErr error
	s.primary, primaryErr = sql.Open("postgres", primary)
	s.standby, standbyErr = sql.Open("postgres", os.Getenv("REPLICA_STANDBY"))
	s.node, nodeErr = cluster.Start(context.Background(), cluster.Config{Join: join})
	if err := errors.Join(primaryErr, standbyErr, nodeErr); err != nil {
		return err
	}
	defer s.node.Close()
	if err := s.openCaches(); err != nil {
		return err
	}
	answer := func(w http.ResponseWriter, result any, err error) {
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		} else {
			_ = json.NewEncoder(w).Encode(result) // the test notices a broken answer
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /stats", func(w http.ResponseWriter, _ *http.Request) { answer(w, s.node.Stats(), nil) })
	mux.HandleFunc("GET /quotes/{key}", func(w http.ResponseWriter, r *http.Request) {
		all, err := s.quotes(r.Context(), r.PathValue("key"))
		answer(w, all, err)
	})
	mux.HandleFunc("POST /raise/{id}", func(w http.ResponseWriter, r *http.Request) {
		answer(w, nil, s.raise(r.Context(), r.PathValue("id"), r.URL.Query().Has("die")))
	})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go func() { log.Print(http.Serve(listener, mux)) }() // ends with the process
	fmt.Println(listener.Addr(), s.node.GossipAddr())
	_, err = io.Copy(io.Discard, os.Stdin) // the test holds the other end
	return err
}
