package deepcopy

import (
	"database/sql"
	"encoding/json"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"
)

type (
	date     time.Time
	hidden   struct{ count int }
	embedder struct {
		inner
		hidden
	}
	secretive struct{ list []int }
	guarded   struct{ sync.RWMutex }
	counter   atomic.Int64
	spinLock  uint32
	menu      struct{ Items []menu }
	graph     map[string]graph
	loop      *loop
)

var _ = []any{embedder{}.count, secretive{}.list} // otherwise only reflection uses these fields

func (*spinLock) Lock()   {}
func (*spinLock) Unlock() {}

var (
	fixedParts = []any{
		"", 0, 0.5, true, time.Second, level(0),
		time.Time{},
		date{},
		netip.Addr{},
		netip.AddrPort{},
		netip.Prefix{},
		[16]byte{},
		sql.NullTime{},
		sql.Null[string]{},
		hidden{},
		struct{}{},
	}
	copiedParts = []any{
		new(string), new(time.Time), new(date), new(netip.Prefix), new([16]byte), new(json.RawMessage), pointer(nil),
		new(big.Int),
		big.Int{},
		[]byte{},
		net.IP{},
		labels{},
		map[string]string{},
		map[netip.Addr]int{},
		embedder{},
	}
	// refusedParts has the end of each error.
	refusedParts = []struct {
		of   any
		want string
	}{
		{[]*hidden{}, "[i] (*deepcopy.hidden) is an inner pointer to a struct"},
		{struct{ In *time.Location }{}, ".In (*time.Location) is an inner pointer to a struct"},
		{tree{}, ".Next (*deepcopy.tree) is an inner pointer to a struct"},
		{map[string]any{}, "[key] (interface {}) is not plain data"},
		{struct{ Err error }{}, ".Err (error) is not plain data"},
		{func() {}, " (func()) is not plain data"},
		{make(chan int), " (chan int) is not plain data"},
		{unsafe.Pointer(nil), " (unsafe.Pointer) is not plain data"},
		{[]guarded{}, "[i].RWMutex (sync.RWMutex) is a lock or an atomic value"},
		{[]sync.Once{}, "[i] (sync.Once) is a lock or an atomic value"},
		{[]atomic.Bool{}, "[i] (atomic.Bool) is a lock or an atomic value"},
		{[]atomic.Pointer[int]{}, "[i] (atomic.Pointer[int]) is a lock or an atomic value"},
		{[]counter{}, " is a lock or an atomic value"},
		{spinLock(0), " (deepcopy.spinLock) is a lock"},
		{secretive{}, ".list ([]int) is unexported and needs a copy"},
		{struct{ labels }{}, ".labels (deepcopy.labels) is unexported and needs a copy"},
		{big.Float{}, " is unexported and needs a copy"},
		{struct{ n *big.Int }{}, ".n (*big.Int) is unexported and needs a copy"},
		{struct{ handle uintptr }{}, ".handle (uintptr) is possibly a handle, which the original's cleanup frees"},
		{map[*string]int{}, " (map[*string]int) is a map whose keys cannot be copied"},
		{map[any]int{}, " (map[interface {}]int) is a map whose keys cannot be copied"},
		{menu{}, " is recursive, and may form a cycle"},
		{graph{}, "[key] (deepcopy.graph) is recursive, and may form a cycle"},
		{loop(nil), " (deepcopy.loop) is recursive, and may form a cycle"},
	}
)

func pick(r *rand.Rand, parts []any) reflect.Type { return reflect.TypeOf(parts[r.IntN(len(parts))]) }

// bury returns a type that has a part at some path, beside plain data. isFixed says that nothing around it needs a copy.
func bury(r *rand.Rand, t reflect.Type) (_ reflect.Type, path string, isFixed bool) {
	isFixed = true
	for range r.IntN(5) {
		switch r.IntN(5) {
		case 0:
			t, path, isFixed = reflect.SliceOf(t), "[i]"+path, false
		case 1:
			t, path = reflect.ArrayOf(1+r.IntN(2), t), "[i]"+path
		case 2:
			t, path, isFixed = reflect.MapOf(pick(r, fixedParts), t), "[key]"+path, false
		case 3:
			t, path = reflect.StructOf([]reflect.StructField{{Name: "A", Type: pick(r, fixedParts)}, {Name: "B", Type: t}}), ".B"+path
		case 4:
			fields := []reflect.StructField{{Name: "A", Type: t}, {Name: "B", Type: pick(r, copiedParts)}}
			t, path, isFixed = reflect.StructOf(fields), ".A"+path, false
		}
	}
	if r.IntN(3) == 0 {
		t, isFixed = reflect.PointerTo(t), false
	}
	return t, "v" + path, isFixed
}

func TestCopyOfPlainDataEqualsItAndSharesNothing(t *testing.T) {
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 0))
		isPartFixed, parts := true, fixedParts
		if r.IntN(2) == 0 {
			isPartFixed, parts = false, copiedParts
		}
		typ, _, isFixed := bury(r, pick(r, parts))
		plan, err := ForData(typ)
		if err != nil || (plan == nil) != (isFixed && isPartFixed) {
			t.Fatalf("seed %d: %v has the plan %v, and the error %v", seed, typ, plan, err)
		}
		kept := reflect.New(typ)
		fill(r, kept.Elem(), 0)
		own := plan.Copy(kept.Elem())
		if !reflect.DeepEqual(own.Interface(), kept.Interface()) {
			t.Fatalf("seed %d: a copy of a %v differs", seed, typ)
		}
		if sharesMemory(kept, own) {
			t.Fatalf("seed %d: a copy of a %v shares memory", seed, typ)
		}
		if a, b := plan.Cost(kept.Elem()), plan.Cost(own.Elem()); a != b {
			t.Fatalf("seed %d: a %v costs %d, and its copy %d", seed, typ, a, b)
		}
	}
}

func TestOtherPartsAreNamedAtAnyDepth(t *testing.T) {
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 0))
		part := refusedParts[int(seed)%len(refusedParts)]
		typ, path, _ := bury(r, reflect.TypeOf(part.of))
		plan, err := ForData(typ)
		if plan != nil || err == nil || !strings.HasPrefix(err.Error(), path) || !strings.HasSuffix(err.Error(), part.want) {
			t.Fatalf("seed %d: %v has the error %v, want one from %q to %q", seed, typ, err, path, part.want)
		}
	}
}

func sharesMemory(a, b reflect.Value) bool {
	defer runtime.KeepAlive(a) // so that no address is used again
	defer runtime.KeepAlive(b)
	uses := make(map[uintptr]int)
	countBlocks(a, uses)
	countBlocks(b, uses)
	for _, count := range uses {
		if count > 1 {
			return true
		}
	}
	return false
}
