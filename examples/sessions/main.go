// Sessions is a service whose replicas share their logins. docs/sessions.md shows how to run it.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/scsstore"
)

func newSessions(node *cluster.Node) (*scs.SessionManager, error) {
	store, err := scsstore.New(node, scsstore.Options{UserKey: "user"})
	if err != nil {
		return nil, err
	}
	sessions := scs.New()
	sessions.Store = store
	sessions.Codec = scsstore.GobCodec{}
	sessions.IdleTimeout = 30 * time.Minute
	sessions.ErrorFunc = func(w http.ResponseWriter, _ *http.Request, err error) {
		log.Print(err)
		http.Error(w, "try again", http.StatusServiceUnavailable)
	}
	return sessions, nil
}

func routes(node *cluster.Node) (http.Handler, error) {
	sessions, err := newSessions(node)
	if err != nil {
		return nil, err
	}

	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		// Check the password here. Then change the token, which somebody else may know.
		if err := sessions.RenewToken(r.Context()); err != nil {
			http.Error(w, "try again", http.StatusServiceUnavailable)
			return
		}
		sessions.Put(r.Context(), "user", r.FormValue("user"))
	})
	mux.HandleFunc("POST /logout", func(w http.ResponseWriter, r *http.Request) {
		if err := sessions.Destroy(r.Context()); err != nil {
			http.Error(w, "you may still be logged in: try again", http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /me", func(w http.ResponseWriter, r *http.Request) {
		user := sessions.GetString(r.Context(), "user")
		if user == "" {
			http.Error(w, "please log in", http.StatusUnauthorized)
			return
		}
		fmt.Fprintln(w, "Hello,", user)
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if err := node.Ready(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	return sessions.LoadAndSave(mux), nil
}

func run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	config, err := cluster.ConfigFromEnv()
	if err != nil {
		return err
	}
	node, err := cluster.Start(ctx, config)
	if err != nil {
		return err
	}
	// Leave hands the sessions to the other replicas, even after an error.
	defer func() { err = errors.Join(err, node.Leave(context.Background())) }()
	handler, err := routes(node)
	if err != nil {
		return err
	}
	server := &http.Server{Addr: os.Getenv("HTTP_ADDR"), Handler: handler}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err = <-failed:
	case <-ctx.Done():
	}

	// The requests finish before the node leaves.
	requests, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return errors.Join(err, server.Shutdown(requests))
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
