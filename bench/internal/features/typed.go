package features

import (
	"errors"
	"time"

	"github.com/bytedance/sonic"

	"github.com/peercache/peercache/cluster"
)

// sized is a value with slices or maps, so each caller gets its own copy. It knows the size for which it was made.
type sized interface{ size() int }

// typedHit adds the steps to a feature that reads such values. The recipe for Redis decodes them with sonic.
func typedHit[V sized](f Feature, cacheOf func(*call) *cluster.Cache[V], newValue func(*call) V) Feature {
	f.onlyReads = true
	f.native = steps{
		func(c *call) error { return cacheOf(c).Set(c.ctx, c.key, newValue(c)) },
		func(c *call) error {
			v, err := cacheOf(c).Get(c.ctx, c.key)
			return expect(v.size(), c.size, err)
		},
	}
	f.recipe = steps{
		func(c *call) error {
			text, err := sonic.Marshal(newValue(c))
			return errors.Join(err, c.redis.Set(c.ctx, c.key, text, ttl).Err())
		},
		func(c *call) error {
			var v V
			text, err := c.redis.Get(c.ctx, c.key).Result()
			err = errors.Join(err, sonic.UnmarshalString(text, &v))
			return expect(v.size(), c.size, err)
		},
	}
	return f
}

type profile struct {
	Name  string
	Roles []string
}

func newProfile(c *call) profile { return profile{c.key, c.members} }

func (p profile) size() int { return len(p.Roles) }

// visit is a session. Its JSON has about as many bytes as the size says.
type visit struct {
	User     int64
	Email    string
	Created  time.Time
	Roles    []string
	Settings map[string]string
	Note     string
}

// visitBytes is what the JSON of a visit takes beside its note.
const visitBytes = 200

func newVisit(c *call) visit {
	return visit{
		User: 1234567, Email: "ada.lovelace@example.com", Created: time.Unix(1_700_000_000, 0).UTC(),
		Roles:    []string{"customer", "reviewer"},
		Settings: map[string]string{"language": "en-GB", "currency": "GBP", "theme": "dark"},
		Note:     string(c.value[visitBytes:]),
	}
}

func (v visit) size() int { return visitBytes + len(v.Note) }

// article is a product. The JSON of a variant has about 200 bytes, so 100 members make 20 kB.
type article struct {
	Name     string
	Variants []variant
}

type variant struct {
	SKU, Description string
	Cents, Stock     int
	Options          []string
}

func newArticle(c *call) article {
	a := article{Name: c.key}
	for i, sku := range c.members {
		a.Variants = append(a.Variants, variant{sku, string(c.value[:100]), 1290 + i, i, []string{"green", "large", "cotton"}})
	}
	return a
}

func (a article) size() int { return len(a.Variants) }
