package usersessions

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"maps"
	"reflect"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
	"github.com/peercache/peercache/internal/node/requests/failure"
)

// Many applications log out by removing values from a session, which leaves no tombstone. So a save
// replaces only the session that its request has read. If that has changed since, a three-way merge applies the
// request's own changes to what is stored now.

// A Format splits a session into its values for a merge, and joins them again.
type Format interface {
	Split(session []byte) (values map[any]any, ok bool)
	// Join encodes values in the same way as the session like is encoded.
	Join(values map[any]any, like []byte) (session []byte, ok bool)
}

// Base is a session as one request has last read or saved it.
type Base struct {
	Token string
	// Item has a version only if its value is known to have been stored under that version.
	typedcache.Item[[]byte]
	later [][]byte // the other values that the request has read since
}

func (b *Base) hasVersion() bool { return b.Version != typedcache.Version{} }

// isOnly reports whether all reads of the request have found this value.
func (b *Base) isOnly(value []byte) bool { return len(b.later) == 0 && bytes.Equal(b.Value, value) }

// ReadAgain notes another read, for a caller that cannot tell which read the request will save. A value
// then counts as the request's change only if no read has had it.
func (b *Base) ReadAgain(item typedcache.Item[[]byte]) {
	if b.isOnly(item.Value) {
		b.Item = item
		return
	}
	b.Version = typedcache.Version{}
	if len(b.later) == 0 || !bytes.Equal(b.later[len(b.later)-1], item.Value) {
		b.later = append(b.later, item.Value)
	}
}

var errNoMerge = errors.New("the session was not stored: another request has changed it, and this replica cannot decode it")

// saveFromBase stores a session, which then is the base of the request's next save.
func (s *Sliding) saveFromBase(ctx context.Context, w Save[[]byte]) (err error) {
	if w.Base.Token == w.Token {
		err = s.Cache.Core().CountGivenUp(s.replaceChanges(failure.WithRetries(ctx), w))
	} else {
		err = s.Store.Save(ctx, w)
	}
	if err == nil {
		*w.Base = Base{Token: w.Token, Item: typedcache.Item[[]byte]{Value: w.Value}}
	}
	return err
}

// replaceChanges stores the changes of a request, if its session still exists.
//
// Parallel saves are serialized in Update, and those of one replica share a write. If each raced with a version
// of its own, only one would win in each round trip, and a save that had lost would lose to every new request.
func (s *Sliding) replaceChanges(ctx context.Context, w Save[[]byte]) error {
	ctx, cancel := requestctx.WithTimeout(ctx, s.Cache.Core().WriteTimeout()) // all attempts share it
	defer cancel()
	cache := s.Cache
	if w.Tagged {
		cache = s.byUser // it takes the tag from the merged session, which may have another user
		w.Tagged = false
	}
	apply := func(stored []byte, found bool) ([]byte, error) {
		if !found {
			return nil, ErrGone
		}
		if w.Base.isOnly(stored) {
			return w.Value, nil
		}
		if merged, ok := s.merge(w.Base, w.Value, stored); ok {
			return merged, nil
		}
		return nil, errNoMerge
	}
	var known *typedcache.Item[[]byte]
	if w.Base.hasVersion() {
		known = &w.Base.Item
	}
	for ; ; known = nil {
		switch err := typedcache.UpdateFrom(ctx, cache, w.Token, known, apply, s.options(&w)...); {
		case errors.Is(err, ErrGone):
			return s.whyGone(ctx, w.Token)
		case errors.Is(err, errNoMerge):
			s.Cache.Core().CountUndecodable(err)
			return err
		case !typedcache.IsUnproved(err) || ended(ctx): // it does no harm to merge the same changes twice
			return err
		}
	}
}

// whyGone counts a save that has found no session, and tells a logout from other causes.
func (s *Sliding) whyGone(ctx context.Context, token string) error {
	if item, _ := s.Cache.Read(ctx, token); item.Deleted {
		s.Cache.Core().CountRefused(failure.ErrDeleted)
		return ErrLoggedOut
	}
	s.Cache.Core().CountRefused(failure.ErrMaybeDeleted)
	return ErrGone
}

// merge returns the stored session with the changes from base to own. A request that has cleared its session
// also removes what others have added, because that may be part of the login.
func (s *Sliding) merge(base *Base, encodedOwn, encodedStored []byte) ([]byte, bool) {
	own, ok := s.Format.Split(encodedOwn)
	if !ok {
		return nil, false
	}
	changed := maps.Clone(own)
	var removed []any
	for _, encoded := range append([][]byte{base.Value}, base.later...) {
		values, ok := s.Format.Split(encoded)
		if !ok {
			return nil, false
		}
		delete(values, s.CookieKey)
		for key, before := range values {
			if value, ok := own[key]; !ok {
				removed = append(removed, key)
			} else if sameValue(before, value) {
				delete(changed, key)
			}
		}
	}
	if cleared := len(removed) > 0 && len(changed) == len(own); cleared {
		return encodedOwn, true
	}
	stored, ok := s.Format.Split(encodedStored)
	if !ok {
		return nil, false
	}
	for _, key := range append(removed, s.CookieKey) {
		delete(stored, key)
	}
	maps.Copy(stored, changed)
	return s.Format.Join(stored, encodedOwn)
}

// sameValue compares decoded values. Only the encodings show that a NaN is unchanged.
func sameValue(a, b any) bool {
	if reflect.DeepEqual(a, b) {
		return true
	}
	encodedA, ok := Gob{}.Join(map[any]any{0: a}, nil)
	encodedB, _ := Gob{}.Join(map[any]any{0: b}, nil)
	return ok && bytes.Equal(encodedA, encodedB)
}

// Gob is the Format of a session that is the gob encoding of a map[any]any.
type Gob struct{}

// Split drops the error of gob, which may have a part of a value.
func (Gob) Split(b []byte) (values map[any]any, ok bool) {
	values = make(map[any]any)
	err := gob.NewDecoder(bytes.NewReader(b)).Decode(&values)
	return values, err == nil
}

// Join encodes the values with gob.
func (Gob) Join(values map[any]any, _ []byte) ([]byte, bool) {
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(values)
	return b.Bytes(), err == nil
}

// DecodeGob is Gob.Split, but it also reads the sessions of Fiber v2, which have strings as keys.
func DecodeGob(b []byte) (map[any]any, bool) {
	if values, ok := (Gob{}).Split(b); ok {
		return values, true
	}
	var named map[string]any
	if gob.NewDecoder(bytes.NewReader(b)).Decode(&named) != nil {
		return nil, false
	}
	values := make(map[any]any, len(named))
	for name, value := range named {
		values[name] = value
	}
	return values, true
}

// EqualGob reports whether DecodeGob finds the same values in two sessions.
func EqualGob(a, b []byte) bool {
	valuesA, okA := DecodeGob(a)
	valuesB, okB := DecodeGob(b)
	return okA && okB && reflect.DeepEqual(valuesA, valuesB)
}
