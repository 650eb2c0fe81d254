package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/gate"
)

// The defaults of Options.
const (
	DefaultSize          = 10_000   // entries
	DefaultWeighedSize   = 64 << 20 // bytes
	DefaultTTL           = time.Hour
	DefaultNegativeTTL   = time.Minute
	DefaultChangeTimeout = 5 * time.Second
)

// maxChangeTimeout bounds how long a crash keeps a key out of the cache.
const maxChangeTimeout = 10 * time.Minute

// Options are the settings of a cache. Get and GetMany need Load or LoadMany, and all else has a default.
// The functions are called from many goroutines at the same time. In a GetOrLoad they run on the caller's goroutine,
// so one that hangs holds the call beyond its deadline. LoadContext does so in any miss.
type Options[K comparable, V any] struct {
	// Load queries one value. If the source has none, it returns cluster.ErrNotFound or sql.ErrNoRows.
	// Keep keys out of its errors, because other waiting callers receive them.
	// Its goroutine is reused, like that of LoadMany, so leave no locked thread or profiler labels behind.
	Load func(ctx context.Context, key K) (V, error)
	// LoadMany queries up to 1,000 values, and leaves out those that the source lacks. Without Load it also serves Get.
	//
	// It must not wait for itself. If it is asked for a row and its parent, and looks the parent up in this cache, that lookup
	// fails at once, but only while the parent is not cached. Query parents directly, give them their own cache, or use Load.
	LoadMany func(ctx context.Context, keys []K) (map[K]V, error)
	// LoadTimeout bounds one query. Default cluster.DefaultLoadTimeout. A loader that ignores its context is abandoned.
	LoadTimeout time.Duration
	// LoadContext makes the context of a loader, before the call returns. Without it, a loader sees none of its caller's
	// values. Start from context.Background(), and add only copies. All callers of a key get the same value.
	LoadContext func(ctx context.Context) context.Context

	// KeyTags returns tags that follow from the key alone, for ForTags and InvalidateTags. A missing row has them too.
	// A value with an empty tag is not stored.
	KeyTags func(key K) []string
	// Tags returns further tags of a value. With it, a missing row counts as having every tag, so prefer KeyTags.
	Tags func(key K, v V) []string

	// Size is how many entries a replica keeps, DefaultSize by default. With Weigher it is their total weight, and
	// DefaultWeighedSize by default. A full cache first evicts values that were read only once.
	// So a crawler evicts popular rows only if it reads each row twice.
	// Expired and invalidated values are released within about two minutes.
	Size int
	// Weigher returns about how many bytes a value takes. If Size is at least 1 MiB, the cache adds the bytes of the key
	// and of its own record, also for a missing row. A full cache of that size logs a warning if the weights are too low to be bytes.
	Weigher func(V) int64
	// TTL is how long a value is served at most. Each gets up to a tenth less, so that they do not expire together. Default DefaultTTL.
	TTL time.Duration
	// TTLOf says how long from now a loaded value is good, as for an access token. If TTL is shorter, that counts.
	// With zero or less, only the callers that wait for the query get the value.
	TTLOf func(key K, v V) time.Duration
	// Fresh is the age at which a hit reloads a value in the background, less up to a tenth. It must be shorter than TTL.
	// Until that is done, and if it fails, the old value is served, but never after its time to live or a change that names it.
	// A failure is logged, and counted in RefreshFailures. The next attempt may follow after a second, and that pause
	// doubles up to Fresh. By default values are loaded only when there is none. GetOrLoad reloads within its call.
	Fresh time.Duration
	// NegativeTTL is how long a missing row is remembered. Default DefaultNegativeTTL, or TTL or Fresh if that is shorter;
	// negative: not at all. With Fresh, set it to TTL, so that a missing row is refreshed and outlasts an outage like a value.
	NegativeTTL time.Duration
	// Clone copies a value for each caller. Without it, callers share the value, and must not change it.
	Clone func(V) V
	// Verify finds values that are stale, as after a write that has forgotten its invalidation. With it, up to one hit a
	// second is queried again in the background. If no change has named the value ChangeTimeout later, Verify compares
	// the two. A row that has appeared or vanished differs without a call. A value that differs is dropped on this replica,
	// and shows in the log, the statistics and the cluster's health. None of these has the key, so log it here.
	//
	// Verify must not change its arguments. It reads the value that callers share, so set Clone if they change theirs.
	// GetOrLoad queries within its call, and only the comparison is in the background.
	//
	// A value that is invalidated constantly is never compared. All hits are equally likely to be checked, so a job with many
	// hits leaves few checks for other requests. Leave Verify off for values that change without an invalidation, such as tokens.
	Verify func(key K, cached, loaded V) (same bool)

	// ChangeTimeout is the time within which the commit of a Change must take effect. Default DefaultChangeTimeout, at most 10 minutes.
	ChangeTimeout time.Duration
	// SourceLag is how far a standby that the loader reads may be behind the primary. For that long after a change,
	// cluster.ChangedLately tells the loader to read the primary. At most 10 minutes.
	SourceLag time.Duration
}

// function queries one key. With an error, its record is that of a missing row.
type function func(context.Context, anyKey) (*record, error)

// settings are Options without their types. A function is nil if that of the options is.
type settings struct {
	Load        function
	LoadMany    func(context.Context, []*flight) ([]*record, error) // a record for each flight
	LoadContext func(context.Context) context.Context
	KeyTags     func(anyKey) []string
	Tags        func(*record) []string
	TTLOf       func(*record) time.Duration
	Weigher     func(*record) int64
	Verify      func(cached, loaded *record) bool
	contentOf   func(*record) (key, value reflect.Value) // set with Weigher

	Size                                                           int
	TTL, Fresh, NegativeTTL, LoadTimeout, ChangeTimeout, SourceLag time.Duration
}

func settingsOf[K comparable, V any](o Options[K, V]) settings {
	s := settings{
		LoadContext: o.LoadContext, Size: o.Size, TTL: o.TTL, Fresh: o.Fresh,
		NegativeTTL: o.NegativeTTL, LoadTimeout: o.LoadTimeout, ChangeTimeout: o.ChangeTimeout, SourceLag: o.SourceLag,
	}
	if o.Load != nil {
		s.Load = func(ctx context.Context, key anyKey) (*record, error) {
			v, err := o.Load(ctx, key.boxed.(K))
			return newEntry[K](key, v, err == nil), err
		}
	}
	if o.LoadMany != nil {
		s.LoadMany = func(ctx context.Context, flights []*flight) ([]*record, error) {
			keys := make([]K, len(flights))
			for i, f := range flights {
				keys[i] = f.key.boxed.(K)
			}
			values, err := o.LoadMany(ctx, keys)
			if err != nil && !cluster.IsMiss(err) {
				return nil, err
			}
			if err != nil && len(values) > 0 {
				return nil, errors.New("local: LoadMany has returned values and ErrNotFound: leave the missing keys out, and return nil")
			}
			results := make([]*record, len(flights))
			for i, f := range flights {
				v, found := values[f.key.boxed.(K)]
				results[i] = newEntry[K](f.key, v, found)
			}
			return results, nil
		}
	}
	if o.KeyTags != nil {
		s.KeyTags = func(key anyKey) []string { return o.KeyTags(key.boxed.(K)) }
	}
	if o.Tags != nil {
		s.Tags = func(r *record) []string { return o.Tags(r.key.boxed.(K), entryOf[K, V](r).value) }
	}
	if o.TTLOf != nil {
		s.TTLOf = func(r *record) time.Duration { return o.TTLOf(r.key.boxed.(K), entryOf[K, V](r).value) }
	}
	if o.Weigher != nil {
		s.Weigher = func(r *record) int64 { return o.Weigher(entryOf[K, V](r).value) }
		s.contentOf = func(r *record) (key, value reflect.Value) {
			e := entryOf[K, V](r)
			return reflect.ValueOf(&e.key).Elem(), reflect.ValueOf(&e.value).Elem()
		}
	}
	if o.Verify != nil {
		s.Verify = func(cached, loaded *record) bool {
			return o.Verify(cached.key.boxed.(K), entryOf[K, V](cached).value, entryOf[K, V](loaded).value)
		}
	}
	return s
}

// withDefaults checks the options, and fills in the defaults.
func (o settings) withDefaults() (settings, error) {
	switch {
	case o.Size < 0:
		return o, fmt.Errorf("local: Size is %d: want 0 for the default, or more", o.Size)
	case o.ChangeTimeout > maxChangeTimeout:
		return o, fmt.Errorf("local: ChangeTimeout is %v: the limit is %v", o.ChangeTimeout, maxChangeTimeout)
	case o.SourceLag > maxChangeTimeout:
		return o, fmt.Errorf("local: SourceLag is %v: the limit is %v", o.SourceLag, maxChangeTimeout)
	}
	for _, d := range o.durations() {
		if d.value < 0 {
			return o, fmt.Errorf("local: %s is %v: want 0 for the default, or more", d.name, d.value)
		}
	}
	if o.Weigher != nil {
		o.Size = cmp.Or(o.Size, DefaultWeighedSize)
	}
	o.Size = cmp.Or(o.Size, DefaultSize)
	o.TTL = min(cmp.Or(o.TTL, DefaultTTL), gate.MaxTTL)
	if o.Fresh >= o.TTL {
		return o, fmt.Errorf("local: Fresh is %v: want less than TTL, which is %v", o.Fresh, o.TTL)
	}
	o.NegativeTTL = min(cmp.Or(o.NegativeTTL, min(DefaultNegativeTTL, cmp.Or(o.Fresh, o.TTL))), gate.MaxTTL)
	o.LoadTimeout = min(cmp.Or(o.LoadTimeout, cluster.DefaultLoadTimeout), gate.MaxTTL)
	o.ChangeTimeout = cmp.Or(o.ChangeTimeout, DefaultChangeTimeout)
	return o, nil
}

type duration struct {
	name  string
	value time.Duration
}

func (o settings) durations() []duration {
	return []duration{
		{"TTL", o.TTL},
		{"Fresh", o.Fresh},
		{"NegativeTTL", max(o.NegativeTTL, 0)},
		{"LoadTimeout", o.LoadTimeout},
		{"ChangeTimeout", o.ChangeTimeout},
		{"SourceLag", o.SourceLag},
	}
}
