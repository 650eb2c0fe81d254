package features

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"

	"github.com/redis/go-redis/v9"
)

// Way is how an application reaches a feature.
type Way string

// The ways. Redis, Dial and TCP use go-redis.
const (
	Redis Way = "Redis"
	Go    Way = "Go API"
	Dial  Way = "Dial"
	TCP   Way = "TCP"
	HTTP  Way = "HTTP"
)

// Ways has the base first.
var Ways = []Way{Redis, Go, Dial, TCP, HTTP}

// All is the table of features.
var All = slices.Concat(singleKeys, manyKeys, collections, services, Limits)

// Feature is a row of the table.
type Feature struct {
	Name string
	// Size is the usual number of Units.
	Size int
	Unit Unit
	// Turns is the length of a turn, in units of the run's time. 0 means 1.
	Turns int

	native, commands, web steps
	// recipe is how an application does the same with Redis. It is not run through Dial or TCP.
	recipe steps
	// onlyReads lets each replica read all keys before the turns, so that it has its near copies.
	onlyReads bool
	// open runs on each replica before the turns. Its context ends after them.
	open op
}

// Unit is what a feature's size counts.
type Unit string

// The units. Unless the size says otherwise, there are usualKeys keys with values of usualBytes.
const (
	Bytes   Unit = "bytes"   // of a value
	Stored  Unit = "stored"  // keys in all, of which a call uses one
	Keys    Unit = "keys"    // that each call names, among four times as many
	Listed  Unit = "listed"  // keys in all, and a call concerns them all
	Members Unit = "members" // of each collection, list, tag or user
)

const usualKeys, usualBytes = 240, 400

// steps are a feature in one way. fill, if not nil, runs once for each key before the calls.
type steps struct{ fill, call op }

type op func(*call) error

func (f Feature) steps(way Way) steps {
	switch {
	case way == Go:
		return f.native
	case way == HTTP:
		return f.web
	case way == Redis && f.recipe.call != nil:
		return f.recipe
	}
	return f.commands
}

// Has reports whether the feature is measured in a way.
func (f Feature) Has(way Way) bool { return f.steps(way).call != nil }

// callers returns how many callers each replica has.
func (f Feature) callers() int {
	if f.Unit == Keys || f.Unit == Listed {
		return 1
	}
	return 4
}

// inputs are drawn from the seed.
type inputs struct {
	size    int
	keys    []string
	value   []byte
	members []string
}

func (f Feature) draw(c Choice) inputs {
	random := rand.New(rand.NewPCG(c.Seed, uint64(c.Feature)<<32|uint64(c.Size)))
	words := func(count int) (list []string) {
		for range count {
			list = append(list, fmt.Sprintf("%016x", random.Uint64()))
		}
		return list
	}
	keys, length, members := usualKeys, usualBytes, 0
	switch f.Unit {
	case Bytes:
		length = c.Size
	case Stored, Listed:
		keys = c.Size
	case Keys:
		keys = max(4*c.Size, usualKeys)
	case Members:
		keys, members = usualKeys/2, c.Size
	}
	in := inputs{size: c.Size, keys: words(keys), members: words(members), value: make([]byte, length)}
	for i := range in.value {
		in.value[i] = 'a' + byte(random.IntN(26))
	}
	return in
}

// call is what an op works with.
type call struct {
	*replica
	ctx    context.Context
	way    Way
	redis  *redis.Client // nil for Go and HTTP
	key    string
	first  int // the index of key
	number int // of the call, in its caller's turn
}

// batch returns as many keys as the size says.
func (c *call) batch() []string {
	return c.keys[min(c.first, len(c.keys)-c.size):][:c.size]
}

// member returns another member at each call.
func (c *call) member() string { return c.members[(c.first+c.number)%len(c.members)] }

// request returns the body of a successful response.
func (c *call) request(method, path string, body []byte) ([]byte, error) {
	q, err := http.NewRequestWithContext(c.ctx, method, c.webURL+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if method == http.MethodPost || path == sessionsPath {
		q.Header.Set("Content-Type", "application/json")
	}
	response, err := c.web.Do(q)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if body, err = io.ReadAll(response.Body); err == nil && response.StatusCode/100 != 2 {
		err = statusError(response.StatusCode)
	}
	return body, err
}

type statusError int

func (s statusError) Error() string { return fmt.Sprint("HTTP status ", int(s)) }

// then makes one op of several.
func then(ops ...op) op {
	return func(c *call) error {
		for _, do := range ops {
			if err := do(c); err != nil {
				return err
			}
		}
		return nil
	}
}

// eachKey runs an op for each key of the call's batch.
func eachKey(do op) op {
	return func(c *call) error {
		for _, c.key = range c.batch() {
			if err := do(c); err != nil {
				return err
			}
		}
		return nil
	}
}

func errOf[T any](_ T, err error) error { return err }

// expect checks a result, so that a call cannot be fast by doing less.
func expect[T comparable](got, want T, err error) error {
	if err == nil && got != want {
		return fmt.Errorf("the result is %v, want %v", got, want)
	}
	return err
}

// count reads a listing to its end.
func count(list func(func(string, error) bool)) (n int, err error) {
	for _, err := range list {
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}
