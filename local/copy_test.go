package local_test

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

type (
	audit struct{ Notes []string }
	// part has each kind of reference that Copy follows.
	part struct {
		audit
		ID       int
		Name     *string
		Seen     *time.Time
		Price    *big.Int
		Parent   *part
		Children []*part
		Inline   []part
		Pair     [2]*part
		ByHost   map[netip.Addr]*part
		Labels   map[string]string
		Extra    any
	}
	wrapped struct{ Part *part }
)

// randomGraph returns parts that refer to each other, to each other's slices and maps, and into these slices.
func randomGraph(seed uint64) []*part {
	r := rand.New(rand.NewPCG(seed, 0))
	parts := make([]*part, 1+r.IntN(6))
	for i := range parts {
		parts[i] = &part{ID: i}
	}
	pick := func() *part { return parts[r.IntN(len(parts))] }
	for range r.IntN(40) {
		p, other := pick(), pick()
		switch r.IntN(12) {
		case 0:
			p.Notes, p.Name, p.Seen = []string{"a"}, new("b"), new(time.Unix(r.Int64N(1e9), 0))
		case 1:
			p.Price = new(big.Int).Lsh(big.NewInt(r.Int64N(5)-2), r.UintN(100))
		case 2:
			p.Parent, p.Pair[1] = other, pick()
		case 3:
			p.Children = append(p.Children, other)
		case 4:
			p.Children = other.Children[:r.IntN(len(other.Children)+1)]
		case 5:
			p.Inline = []part{*other, {}}
			p.Inline[1].Inline = p.Inline
			parts = append(parts, &p.Inline[0])
		case 6:
			p.ByHost = map[netip.Addr]*part{netip.IPv6Loopback(): other, {}: nil}
		case 7:
			p.ByHost, p.Labels, p.Extra, p.Price = other.ByHost, other.Labels, other.Extra, other.Price
		case 8:
			p.Labels = map[string]string{"a": "b"}
		case 9:
			list := []any{nil, other, wrapped{pick()}, [1][]int{{1}}, 0.5, &other.ID}
			list[0], p.Extra = list, list
		case 10:
			object := map[string]any{"other": other.Extra, "yaml": map[any]any{1: pick()}}
			object["self"], p.Extra = object, object
		case 11:
			p.Extra = &p.Extra
		}
	}
	return parts
}

// scribble overwrites all that exported fields reach from v.
func scribble(v reflect.Value, seen map[string]bool) {
	kind := v.Kind()
	if kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map {
		id := fmt.Sprint(v.Type(), v.Pointer())
		if kind == reflect.Slice {
			id += fmt.Sprint(" ", v.Len())
		}
		if v.IsNil() || seen[id] {
			return
		}
		seen[id] = true
	}
	switch kind {
	case reflect.Pointer, reflect.Interface:
		if n, ok := v.Interface().(*big.Int); ok {
			clear(n.Bits())
		}
		scribble(v.Elem(), seen)
	case reflect.Struct:
		for f, field := range v.Fields() {
			if f.IsExported() || f.Anonymous {
				scribble(field, seen)
			}
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		for _, elem := range v.Seq2() {
			scribble(elem, seen)
		}
	}
	if kind == reflect.Map {
		v.Clear()
	}
	if v.CanSet() {
		v.SetZero()
	}
}

func TestCopyEqualsItsOriginalAndNoEditReachesThat(t *testing.T) {
	for seed := range uint64(300) {
		original, same := randomGraph(seed), randomGraph(seed)
		own := local.Copy(original)
		if !reflect.DeepEqual(own, same) {
			t.Fatalf("seed %d: the copy differs", seed)
		}
		for i, p := range original {
			if j := slices.Index(original, p.Parent); j >= 0 && own[i].Parent != own[j] {
				t.Fatalf("seed %d: a pointer was copied twice", seed)
			}
		}
		scribble(reflect.ValueOf(own), make(map[string]bool))
		if !reflect.DeepEqual(original, same) {
			t.Fatalf("seed %d: an edit of the copy has reached the original", seed)
		}
	}
}

func TestCopySharesWhatItsCommentLists(t *testing.T) {
	type pool struct {
		Size  int
		state struct{ mu sync.Mutex }
	}
	type library struct{ Handle uintptr }
	type row struct {
		hidden  *int
		Err     error
		Done    chan int
		Pool    *pool
		Library *library
		Pattern *regexp.Regexp
		Held    any
	}
	original := row{new(1), errors.New(""), make(chan int), new(pool), new(library), regexp.MustCompile(""), time.UTC}
	original.Pool.state.mu.Lock()
	defer original.Pool.state.mu.Unlock()
	if own := local.Copy(original); own != original {
		t.Errorf("got %+v, want %+v", own, original)
	}
	key := new(part)
	byKey := map[*part][]int{key: {1}}
	local.Copy(byKey)[key][0]++
	if byKey[key][0] != 1 {
		t.Error("the map's values are shared")
	}
	if local.Copy[any](nil) != nil || local.Copy[error](original.Err) != original.Err {
		t.Error("an interface has changed")
	}
}

func TestAppendsToCopiesOfOneSliceStayApart(t *testing.T) {
	shared := slices.Grow([]*part{{}, {}, {}, {}, {}}, 20)
	own := local.Copy([][]*part{shared, shared})
	first, second := append(own[0], &part{ID: 1}), append(own[1], &part{ID: 2})
	if first[5].ID != 1 || second[5].ID != 2 || shared[:6][5] != nil {
		t.Error("an append has overwritten another slice")
	}
}

// Each level refers twice to the next, so a copy that followed each reference would never end.
func TestCopyIsLinearInSharedParts(t *testing.T) {
	const levels = 200
	for name, double := range map[string]func(any) any{
		"pointers": func(next any) any { return &[2]any{next, next} },
		"slices":   func(next any) any { return []any{next, next} },
		"maps":     func(next any) any { return map[int]any{0: next, 1: next} },
	} {
		var v any
		for range levels {
			v = double(v)
		}
		if allocs := testing.AllocsPerRun(1, func() { local.Copy(v) }); allocs > 20*levels {
			t.Errorf("%s: %v allocations for %d levels", name, allocs, levels)
		}
	}
}

func refusalOf[V any](n *cluster.Node) string {
	_, err := local.New(n, "refused", local.Options[int, V]{})
	return fmt.Sprint(err)
}

// message is like a struct that protoc generates.
type message struct{ Kind interface{ isKind() } }

func (*message) ProtoReflect() {}

func TestRefusalNamesASafeRemedyFirst(t *testing.T) {
	type library struct{ handle uintptr }
	type wrapper struct{ *message }
	type guarded struct{ Mu sync.Mutex }
	_ = library{}.handle // otherwise only reflection uses this field
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		for _, test := range []struct{ got, want string }{
			{refusalOf[[]*part](n), "local.Copy[[]*local_test.part]"},
			{refusalOf[map[string]any](n), "local.Copy[map[string]interface {}]"},
			{refusalOf[*message](n), "proto.CloneOf[*local_test.message]"},
			{refusalOf[[]*message](n), "a function that copies each message with proto.CloneOf"},
			{refusalOf[library](n), "local.Share[*local_test.library]"},
			{refusalOf[*library](n), "local.Share[*local_test.library]"},
			{refusalOf[[]*library](n), "local.Share[[]*local_test.library]"},
			{refusalOf[[]*guarded](n), "a function that copies a value"},
		} {
			namesCopy := strings.Contains(test.got, "local.Copy")
			if !strings.Contains(test.got, "Options.Clone to "+test.want) || namesCopy != strings.HasPrefix(test.want, "local.Copy") {
				t.Errorf("got %q, want the remedy %q", test.got, test.want)
			}
		}
		if got := refusalOf[*wrapper](n); strings.Contains(got, "proto.CloneOf[") {
			t.Errorf("got %q, but that call would panic", got)
		}
	})
}

type menuItem struct {
	ID, ParentID int
	Children     []*menuItem
}

// Each request builds a tree from the cached list, and so modifies its rows.
func ExampleCopy() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		panic(err)
	}
	defer node.Leave(ctx)
	menus, err := local.New(node, "menus", local.Options[string, []*menuItem]{
		Load: func(context.Context, string) ([]*menuItem, error) {
			return []*menuItem{{ID: 0}, {ID: 1, ParentID: 0}, {ID: 2, ParentID: 0}}, nil
		},
		Clone: local.Copy[[]*menuItem],
	})
	if err != nil {
		panic(err)
	}
	for range 2 {
		items, err := menus.Get(ctx, "main")
		if err != nil {
			panic(err)
		}
		for _, item := range items[1:] {
			items[item.ParentID].Children = append(items[item.ParentID].Children, item)
		}
		fmt.Println(len(items[0].Children))
	}
	// Output:
	// 2
	// 2
}

type (
	author struct {
		ID    int64
		Name  string
		Email string
	}
	post struct {
		ID               int64
		Title, Body      string
		Created, Updated time.Time
		Tags             []string
		Author           *author
	}
)

func copyPost(p *post) *post {
	own := *p
	own.Tags, own.Author = slices.Clone(p.Tags), new(*p.Author)
	return &own
}

func copyPosts(posts []*post) []*post {
	own := make([]*post, len(posts))
	for i, p := range posts {
		own[i] = copyPost(p)
	}
	return own
}

func benchmarkClones[V any](b *testing.B, name string, v V, byHand func(V) V) {
	for way, clone := range map[string]func(V) V{"hand": byHand, "Copy": local.Copy[V]} {
		b.Run(name+"/"+way, func(b *testing.B) {
			for b.Loop() {
				clone(v)
			}
		})
	}
}

func BenchmarkCopy(b *testing.B) {
	posts := make([]*post, 10_000)
	for i := range posts {
		posts[i] = &post{Tags: []string{"green", "loose", "organic"}, Author: new(author)}
	}
	benchmarkClones(b, "row", posts[0], copyPost)
	for _, count := range []int{100, 1000, 10_000} {
		benchmarkClones(b, fmt.Sprint(count, "_rows"), posts[:count], copyPosts)
	}
}
