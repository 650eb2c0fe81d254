// Replica is an application for the trials. It offers the calls that demo-node has no
// route for. The upgrades build it against every release, and leave out the files that
// need a later one. It takes the flags that package fleet passes.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"reflect"
	"strings"
	"syscall"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/chaos/call"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, call.ErrorPrefix+err.Error())
		os.Exit(1)
	}
}

// newer has what the first release lacks. A field is nil if the file that sets it is left out.
var newer struct {
	serveRedis func(*cluster.Node, net.Listener) (io.Closer, error)
	openFiber  func(*cluster.Node) (visitFunc, error)
	allFields  cluster.Codec[call.Value]
	callRows   func(context.Context, *cluster.Node, call.Call, *call.Result) error
}

// cookieKey signs the cookies of all replicas.
const cookieKey = "only these trials use this key, and it has over 32 bytes"

// setField sets a field of a struct by its name, so that this program also builds with a release that lacks it.
func setField(pointer any, name string, value any) error {
	field := reflect.ValueOf(pointer).Elem().FieldByName(name)
	if !field.IsValid() {
		return fmt.Errorf("this version has no %s", name)
	}
	field.Set(reflect.ValueOf(value))
	return nil
}

func run() error {
	cfg := cluster.Config{Logger: slog.Default()}
	flag.StringVar(&cfg.Name, "name", "", "name of the node")
	flag.StringVar(&cfg.Bind, "bind", "127.0.0.1:0", "host:port for gossip")
	flag.DurationVar(&cfg.RequestTimeout, "request-timeout", 0, "how long a call may take")
	addr := flag.String("http", "127.0.0.1:0", "host:port for HTTP")
	join := flag.String("join", "", "members to join, separated by commas")
	secretFile := flag.String("secret-file", "", "file with the secret")
	leaveTimeout := flag.Duration("leave-timeout", 10*time.Second, "how long the leave may take")
	flag.Func("data-dir", "the data folder", func(dir string) error { return setField(&cfg, "DataDir", dir) })
	flag.BoolFunc("client", "be a client of the cluster; give it after -bind", func(string) error {
		cfg.Bind = ""
		return setField(&cfg, "Client", true)
	})
	redisAddr := flag.String("redis", "", "host:port for Redis clients, if this version serves them")
	flag.IntVar(&cfg.Backups, "backups", 0, "backups of each entry")
	flag.Int64Var(&cfg.Memory, "memory", 0, "bytes for entries")
	flag.IntVar(&cfg.Fence, "fence", 0, "the quorum")
	users := flag.Bool("users", false, "the text of a session of scs is the name of its user")
	tokenFile := flag.String("http-token-file", "", "file with the token that HTTP requests need")
	flag.Parse()
	if *secretFile != "" {
		secret, err := os.ReadFile(*secretFile)
		if err != nil {
			return err
		}
		cfg.Secret = string(secret)
	}
	cfg.Join = strings.FieldsFunc(*join, func(r rune) bool { return r == ',' })

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	node, err := cluster.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer node.Close()
	s, err := newShop(node, []byte(cookieKey), *users)
	if err != nil {
		return err
	}
	handler, err := withToken(*tokenFile, routes(node, s))
	if err != nil {
		return err
	}
	ln, err := net.Listen("tcp", *addr)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 5 * time.Second}
	defer server.Close()
	go func() { _ = server.Serve(ln) }() // ends with Close; if it ends sooner, the trial's calls fail
	line := map[string]string{"name": node.Name(), "gossip": node.GossipAddr(), "http": ln.Addr().String()}
	if *redisAddr != "" && newer.serveRedis != nil {
		ln, err := net.Listen("tcp", *redisAddr)
		if err != nil {
			return err
		}
		front, err := newer.serveRedis(node, ln)
		if err != nil {
			return err
		}
		defer front.Close()
		line["redis"] = ln.Addr().String()
	}
	if err = json.NewEncoder(os.Stdout).Encode(line); err == nil {
		<-ctx.Done()
	}
	leaving, cancel := context.WithTimeout(context.Background(), *leaveTimeout)
	defer cancel()
	return errors.Join(err, node.Leave(leaving))
}

// withToken refuses requests that lack the token in a file, unless no file is named.
func withToken(file string, next http.Handler) (http.Handler, error) {
	if file == "" {
		return next, nil
	}
	token, err := os.ReadFile(file)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+string(token) {
			http.Error(w, "want the token", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	}), err
}

func routes(node *cluster.Node, s *shop) *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if err := node.Ready(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /v1/stats", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(node.Stats()) // to a client that may be gone
	})
	mux.HandleFunc("POST "+call.Path, func(w http.ResponseWriter, r *http.Request) {
		var calls []call.Call
		if err := json.NewDecoder(r.Body).Decode(&calls); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		results := make([]call.Result, len(calls))
		for i, c := range calls {
			switch err := do(r.Context(), node, s, c, &results[i]); {
			case errors.Is(err, cluster.ErrDeleted):
				results[i].Refused = true
			case err != nil && !isMiss(err):
				results[i].Err = err.Error()
			}
		}
		_ = json.NewEncoder(w).Encode(results) // to a client that may be gone
	})
	return mux
}

func isMiss(err error) bool {
	return errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable)
}
