//go:build unix

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/peercache/peercache/cluster"
)

// With SHOP_DATABASE set, the test program is one replica of the shop.
func TestMain(m *testing.M) {
	database := os.Getenv("SHOP_DATABASE")
	if database == "" {
		os.Exit(m.Run())
	}
	if err := runReplica(database); err != nil {
		log.Fatal(err)
	}
}

// runReplica prints the addresses of a replica, and serves until SIGTERM or the end of the test.
func runReplica(database string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	go func() { // ends with the process
		_, _ = io.Copy(io.Discard, os.Stdin) // the test holds the other end
		stop()
	}()
	r, err := startReplica(ctx, database)
	if err != nil {
		return err
	}
	office, err := serveOffice(r.node)
	if err != nil {
		return errors.Join(err, r.stop())
	}
	fmt.Println(r.server.Addr, office.Addr, r.node.GossipAddr())
	<-ctx.Done()
	return errors.Join(office.Close(), r.stop())
}

// tagsPerImport is how many tags of the catalogue one request invalidates.
const tagsPerImport = 1000

// serveOffice serves what the test needs beside the shop: the node's counters, and a catalogue import.
func serveOffice(node *cluster.Node) (*http.Server, error) {
	catalogue, err := cluster.NewCache(node, "catalogue", cluster.Options[string]{})
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /stats", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(node.Stats()) // the test notices a broken answer
	})
	mux.HandleFunc("POST /import/{batch}", func(w http.ResponseWriter, r *http.Request) {
		tags := make([]string, tagsPerImport)
		for i := range tags {
			tags[i] = fmt.Sprint("product ", r.PathValue("batch"), "/", i)
		}
		err := catalogue.Set(r.Context(), tags[0], "old price", cluster.Tags(tags[0]))
		if err == nil {
			err = catalogue.InvalidateTags(r.Context(), tags...)
		}
		if err != nil {
			fail(w, err, err.Error())
		}
	})
	return serve(mux)
}

// process is a replica in a process of its own.
type process struct {
	*exec.Cmd
	name                 string
	shop, office, gossip string // addresses
}

// startProcess returns when the replica serves. It is killed at the end of the test.
func startProcess(t *testing.T, name, database string, join []string) *process {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	logFile, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer logFile.Close()
	p := &process{Cmd: exec.Command(self), name: name}
	p.Env = append(os.Environ(), "SHOP_DATABASE="+database, "PEERCACHE_NAME="+name, "PEERCACHE_JOIN="+strings.Join(join, ","))
	p.Stderr = logFile
	_, inErr := p.StdinPipe()
	out, outErr := p.StdoutPipe()
	if err := errors.Join(inErr, outErr, p.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_, _ = p.Process.Kill(), p.Wait() // both fail if it has ended
		if text, err := os.ReadFile(logFile.Name()); t.Failed() {
			t.Logf("the end of the log of %s (%v):\n%s", name, err, text[max(0, len(text)-4000):])
		}
	})
	if _, err := fmt.Fscanln(out, &p.shop, &p.office, &p.gossip); err != nil {
		t.Fatalf("%s has not started: %v", name, err)
	}
	return p
}

func (p *process) signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	if err := p.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
}
