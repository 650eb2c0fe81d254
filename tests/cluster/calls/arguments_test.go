//go:build long

package calls

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"
	"weak"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Every method that takes a string or a slice gets arguments that are overwritten when it returns,
// as Fiber's are. The garbage collector then proves that nothing points to their bytes, and the context
// reports any later use. The methods are found by reflection, so new ones are covered too.
func TestArgumentsAreNotUsedAfterTheCall(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var nodes []*harness.SimNode
		for _, name := range []string{"caller", "healthy", "hanging"} {
			n := s.JoinWith(s.Host(), name, func(c *cluster.Config) { c.Observer, c.Backups = contextReader{}, 1 })
			must(pubsub.Open(n.Node).SubscribePatterns(s.T.Context(), "*"))
			nodes = append(nodes, n)
		}
		s.Settled()
		calls := publicCalls(s.T.Context(), nodes[0].Node)
		callAll(s, calls, "first", 0)
		time.Sleep(2 * time.Second)
		callAll(s, calls, "with old values", 0)
		time.Sleep(2 * time.Second)
		nodes[2].Freeze()
		callAll(s, calls, "in a hang", keysOfEachCall/2)
		nodes[2].Thaw()
		s.CloseAll()
		time.Sleep(time.Minute) // for the work in the background
	})
}

// keysOfEachCall is enough for most calls to meet keys with every owner and backup.
const keysOfEachCall = 12

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// contextReader reads each step's context, as a tracer does.
type contextReader struct{}

func (contextReader) Begin(ctx context.Context, _ *cluster.Step) (context.Context, func(error)) {
	ctx.Value(tenantKey{})
	return ctx, func(error) { ctx.Value(tenantKey{}) }
}

func publicCalls(ctx context.Context, n *cluster.Node) map[string]reflect.Value {
	quiet := slog.New(slog.DiscardHandler)
	loading := cluster.Options[string]{Fresh: time.Second, Load: loadTenant}
	detached := loading
	detached.LoadContext = func(context.Context) context.Context { return context.Background() }
	counters := must(harness.NewCache(n, "counters", cluster.Options[int]{}))
	scs := must(scsstore.New(n, scsstore.Options{}))
	calls := map[string]reflect.Value{
		"Add": reflect.ValueOf(func(ctx context.Context, key string, opts []cluster.SetOption) {
			_, _ = cluster.Add(ctx, counters, key, 1, opts...)
		}),
		"NewCache": reflect.ValueOf(func(name string) any { return must(harness.NewCache(n, name, loading)) }),
		"a page view": reflect.ValueOf(func(ctx context.Context, token string, b []byte) {
			_, _, _ = scs.FindCtx(ctx, token)
			_ = scs.CommitCtx(ctx, token, b, time.Now().Add(time.Minute))
		}),
	}
	for name, receiver := range map[string]any{
		"Node":           n,
		"plain Cache":    must(harness.NewCache(n, "plain", cluster.Options[[]byte]{})),
		"JSON Cache":     must(harness.NewCache(n, "json", cluster.Options[[]string]{})),
		"loading Cache":  must(harness.NewCache(n, "loading", loading)),
		"detached Cache": must(harness.NewCache(n, "detached", detached)),
		"changing Cache": must(harness.NewCache(n, "changing", cluster.Options[string]{ChangeTimeout: time.Second, Load: loadTenant})),
		"Fiber's plain":  must(fiberstore.NewPlain(n, fiberstore.PlainOptions{})),
		"Locker":         must(lock.New(n, lock.Options{Logger: quiet})),
		"Bus":            pubsub.Open(n),
		"Subscription":   must(pubsub.Open(n).Subscribe(ctx)),
		"scsstore":       scs,
		"fiberstore":     must(fiberstore.New(n, fiberstore.Options{})),
		"Fiber's users":  must(fiberstore.New(n, fiberstore.Options{Name: "users", User: func(map[any]any) string { return "ann" }})),
		"gorillastore":   must(gorillastore.New(n, "gorilla", make([]byte, 32))),
		"session":        must(session.New(n, session.Options{Logger: quiet})),
	} {
		v := reflect.ValueOf(receiver)
		for i := range v.NumMethod() {
			method, signature := v.Type().Method(i).Name, v.Method(i).Type().String()
			parameters, _, _ := strings.Cut(signature, ")")
			borrows := strings.Contains(parameters, "string") || strings.Contains(parameters, "[]") || strings.Contains(parameters, "Context,")
			if borrows && !strings.Contains(parameters, "http.Request") { // net/http uses no memory again
				calls[name+"."+method] = v.Method(i)
			}
		}
	}
	return calls
}

// callAll makes all calls at once. It looks for kept arguments when those with a context have timed out,
// and again when all have returned.
func callAll(s *harness.Simulation, calls map[string]reflect.Value, when string, firstKey int) {
	const timeout = 100 * time.Millisecond
	var requests []*lentRequest
	var running sync.WaitGroup
	for name, f := range calls {
		for i := range keysOfEachCall {
			r := &lentRequest{s: s, call: name + ", " + when, text: fmt.Sprintf("%-40s%d", name, firstKey+i)}
			requests = append(requests, r)
			running.Go(func() { r.run(f, timeout) })
		}
	}
	check := func() {
		synctest.Wait()
		runtime.GC()
		runtime.GC() // empties the pools
		var kept []string
		for _, r := range requests {
			if r.returned.Load() && slices.ContainsFunc(r.watched, func(p weak.Pointer[byte]) bool { return p.Value() != nil }) {
				kept = append(kept, r.call)
			}
		}
		for _, call := range slices.Compact(kept) {
			s.Errorf("%s: an argument is kept", call)
		}
	}
	time.Sleep(timeout)
	check()
	running.Wait()
	check()
}

// lentRequest makes the arguments of one call, and is its context.
type lentRequest struct {
	s        *harness.Simulation
	call     string
	text     string // of all strings
	ctx      context.Context
	buffers  [][]byte
	watched  []weak.Pointer[byte]
	results  []reflect.Value // they must not have the arguments either
	returned atomic.Bool
	reported sync.Once
}

func (r *lentRequest) run(f reflect.Value, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	time.AfterFunc(2*timeout, cancel)
	r.ctx = ctx
	var arguments []reflect.Value
	for i := range f.Type().NumIn() {
		arguments = append(arguments, r.argument(f.Type().In(i)))
	}
	if f.Type().IsVariadic() {
		r.results = f.CallSlice(arguments)
	} else {
		r.results = f.Call(arguments)
	}
	if strings.Contains(r.call, "GetMany") { // its map has the caller's own keys
		r.results[0] = reflect.Value{}
	}
	for _, b := range r.buffers {
		clear(b)
	}
	r.buffers = nil
	r.returned.Store(true)
}

func (r *lentRequest) bytes() []byte {
	b := []byte(r.text)
	r.buffers = append(r.buffers, b)
	r.watched = append(r.watched, weak.Make(&b[0]))
	return b
}

func (r *lentRequest) string() string { return unsafe.String(&r.bytes()[0], len(r.text)) }

func (r *lentRequest) argument(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	switch p := v.Addr().Interface().(type) {
	case *context.Context:
		*p = r
	case *string:
		*p = r.string()
	case *[]byte:
		*p = r.bytes()
	case *cluster.SetOption:
		*p = cluster.Tags(r.string())
	case *session.ID:
		*p = session.StringID(r.string())
	case *time.Time:
		*p = time.Now().Add(time.Hour)
	case *time.Duration:
		*p = time.Hour
	default:
		r.fill(v)
	}
	return v
}

// fill gives a value of a composite type its parts.
func (r *lentRequest) fill(v reflect.Value) {
	switch t := v.Type(); t.Kind() {
	case reflect.Slice:
		v.Set(reflect.Append(v, r.argument(t.Elem()), r.argument(t.Elem())))
	case reflect.Pointer:
		v.Set(r.argument(t.Elem()).Addr())
	case reflect.Struct:
		for i := range t.NumField() {
			if t.Field(i).IsExported() {
				v.Field(i).Set(r.argument(t.Field(i).Type))
			}
		}
	case reflect.Func:
		v.Set(reflect.MakeFunc(t, func([]reflect.Value) []reflect.Value {
			if !strings.HasPrefix(r.call, "Locker.Every") { // its function is the job
				r.noteUse("function")
			}
			result := reflect.Zero(t.Out(0))
			if result.Kind() == reflect.Bool { // an Edit writes
				result = reflect.ValueOf(true)
			}
			if t.NumOut() == 1 { // a commit
				return []reflect.Value{result}
			}
			return []reflect.Value{result, reflect.Zero(t.Out(1))}
		}))
	}
}

func (r *lentRequest) noteUse(what string) {
	if r.returned.Load() {
		r.reported.Do(func() { r.s.Errorf("%s: the %s is used after the call", r.call, what) })
	}
}

func (r *lentRequest) inUse() context.Context {
	r.noteUse("context")
	return r.ctx
}

func (r *lentRequest) Deadline() (time.Time, bool) { return r.inUse().Deadline() }
func (r *lentRequest) Done() <-chan struct{}       { return r.inUse().Done() }
func (r *lentRequest) Err() error                  { return r.inUse().Err() }

func (r *lentRequest) Value(key any) any {
	if key == "_gin-gonic/gin/contextkey" {
		return r.inUse()
	}
	return r.inUse().Value(key)
}
