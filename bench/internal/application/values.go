package application

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"iter"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
)

const (
	// KeyLen is the length of each key.
	KeyLen = 32
	// TTL is the time to live of each entry, in the products that have one.
	TTL = time.Hour
)

// Values says what an application caches.
type Values struct {
	// Size is in bytes. That of a typed value is the length of its JSON.
	Size  int  `json:"size"`
	Typed bool `json:"typed"`
}

// Key makes the key of a number. No two numbers have the same.
func Key(number int) string {
	var raw [KeyLen / 2]byte
	binary.BigEndian.PutUint64(raw[:], load.Mix(uint64(number)))
	binary.BigEndian.PutUint64(raw[8:], uint64(number))
	return hex.EncodeToString(raw[:])
}

// Encoded makes a key's value for a product that stores only bytes.
func (v Values) Encoded(key string) ([]byte, error) {
	if v.Typed {
		return json.Marshal(newProfile(key, v.Size))
	}
	return newBytes(key, v.Size), nil
}

// Keys returns the number of keys that need a quarter more than the budget of a product, which charges that
// overhead for an entry.
func (v Values) Keys(budget int64, overhead int) int {
	return int(budget) * 5 / 4 / (KeyLen + v.Size + overhead)
}

// Writes yields the numbers of the keys that fill a cache: each once, and then half as many at random.
// Those leave gaps in a cache's memory, as time does.
func Writes(keys int) iter.Seq[int] {
	return func(yield func(int) bool) {
		random := rand.New(rand.NewPCG(1, 2))
		for i := range keys + keys/2 {
			number := i
			if i >= keys {
				number = random.IntN(keys)
			}
			if !yield(number) {
				return
			}
		}
	}
}

func newBytes(key string, size int) []byte {
	value := make([]byte, size)
	copy(value, key)
	return value
}

func isBytesOf(key string, value []byte) bool {
	return len(value) >= KeyLen && string(value[:KeyLen]) == key
}

// profile is a typed value.
type profile struct {
	Key    string   `json:"key"`
	Name   string   `json:"name"`
	Email  string   `json:"email"`
	Orders int      `json:"orders"`
	Roles  []string `json:"roles"`
	About  string   `json:"about"`
}

// profileWithoutAbout is the length of a profile's JSON if About is empty.
const profileWithoutAbout = 148

// newProfile shares no string with another profile, like one that was read from a database.
func newProfile(key string, size int) *profile {
	return &profile{
		Key:    strings.Clone(key),
		Name:   "User " + key[:8],
		Email:  key[:8] + "@example.com",
		Orders: 12,
		Roles:  []string{strings.Clone("buyer"), strings.Clone("reviewer")},
		About:  strings.Clone(strings.Repeat("x", size-profileWithoutAbout)),
	}
}

func isProfileOf(key string, p *profile) bool { return p.Key == key }
