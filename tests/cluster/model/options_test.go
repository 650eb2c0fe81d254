package model

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

type options = cluster.Options[int64]

// choices has the values that each field of Options may get, beside its zero value. A run replaces the loaders by its own.
var choices = map[string][]any{
	"TTL":             {5 * time.Second, 20 * time.Second},
	"TTLOf":           {lifeOf},
	"Codec":           {hexCodec{}, cluster.AllFields[int64]()},
	"KeepDeleted":     {2 * time.Second, 7 * time.Second},
	"Reserve":         {0.25},
	"NeverEvict":      {true},
	"Load":            {func(context.Context, string) (int64, error) { return 0, nil }},
	"LoadMany":        {func(context.Context, []string) (map[string]int64, error) { return nil, nil }},
	"LoadTimeout":     {(loadTakes + slowLoadTakes) / 2},
	"ChangeTimeout":   {time.Second},
	"SourceLag":       {3 * time.Second},
	"NegativeTTL":     {2 * time.Second},
	"Fresh":           {time.Second, 2 * time.Second, 3 * time.Second},
	"MaxRefreshes":    {len(keys)},
	"LoadContext":     {emptyContext, noContext},
	"DetachGetOrLoad": {true},
	"Tags":            {tagsOf},
	"KeyTags":         {keyTagsOf},
	"BackfillTags":    {true},
	"Clone":           {func(v int64) int64 { return v }},
	"Weigher":         {func(int64) int64 { return 8 }, func(int64) int64 { return -1 }},
}

// fieldsLeftOut says why a field of Options is not drawn.
var fieldsLeftOut = map[string]string{}

func TestEveryOptionIsDrawn(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[options]()) {
		if field.IsExported() && len(choices[field.Name]) == 0 && fieldsLeftOut[field.Name] == "" {
			t.Errorf("Options.%s needs a row in choices, or a reason in fieldsLeftOut", field.Name)
		}
	}
}

// A value is a multiple of valueStep, plus what Add has added. That multiple decides its tags and its life.
const valueStep = 1000

func tagsOf(_ string, v int64) []string {
	return [][]string{nil, {"a"}, {"b"}, {"a", "b"}}[v/valueStep%4]
}

func keyTagsOf(key string) []string { return map[string][]string{"k0": {"a"}, "k1": {"b", "c"}}[key] }

func lifeOf(_ string, v int64) time.Duration {
	return []time.Duration{-1, 0, 2, 4, 4, 9, 3600}[v/valueStep%7] * time.Second
}

func emptyContext(context.Context) context.Context { return context.Background() }

func noContext(context.Context) context.Context { return nil }

type hexCodec struct{}

func (hexCodec) Append(dst []byte, v int64) ([]byte, error) {
	return strconv.AppendInt(dst, v, 16), nil
}

func (hexCodec) Decode(b []byte) (int64, error) { return strconv.ParseInt(string(b), 16, 64) }

// drawn has an index into choices for each field that is set.
type drawn map[string]int

func drawOptions(r *rand.Rand) drawn {
	d := drawn{}
	for _, name := range slices.Sorted(maps.Keys(choices)) {
		if i := r.IntN(len(choices[name]) + 1); i > 0 {
			d[name] = i - 1
		}
	}
	return d
}

// options leaves out the fields that NewCache refuses beside the others.
func (d drawn) options() (o options) {
	for name, i := range d {
		reflect.ValueOf(&o).Elem().FieldByName(name).Set(reflect.ValueOf(choices[name][i]))
	}
	o.NeverEvict = o.NeverEvict && o.Load == nil && o.LoadMany == nil && o.Fresh == 0 && o.ChangeTimeout == 0
	o.BackfillTags = o.BackfillTags && (o.Tags != nil || o.KeyTags != nil)
	if o.ChangeTimeout == 0 {
		o.SourceLag = 0
	}
	return o
}

// constructor says how a plan opens its cache.
type constructor int

const (
	newCache        constructor = iota
	newLoadingCache             // with its defaults
	turnedOff                   // NewLoadingCache, with a negative value for each duration that was not drawn and can be off
)

func (c constructor) String() string {
	return []string{"NewCache", "NewLoadingCache", "NewLoadingCache and negative durations"}[c]
}

// options returns what the constructor is given, and the options of NewCache that must behave in the same way.
func (c constructor) options(d drawn) (given, meant options) {
	given = d.options()
	if c == newCache {
		if given.LoadContext == nil && (given.Load != nil || given.LoadMany != nil || given.DetachGetOrLoad) {
			given.LoadContext = emptyContext
		}
		return given, given
	}
	given.NeverEvict = false
	if given.LoadMany == nil {
		given.Load = choices["Load"][0].(func(context.Context, string) (int64, error))
	}
	meant = given
	if meant.Codec == nil {
		meant.Codec = cluster.AllFields[int64]()
	}
	if c == turnedOff {
		for _, name := range []string{"TTL", "NegativeTTL", "ChangeTimeout", "Fresh", "SourceLag", "KeepDeleted"} {
			if field := reflect.ValueOf(&given).Elem().FieldByName(name); field.IsZero() {
				field.SetInt(-1)
			}
		}
		return given, meant
	}
	if given.TTL == 0 && given.TTLOf == nil {
		meant.TTL = local.DefaultTTL
	}
	meant.NegativeTTL = cmp.Or(given.NegativeTTL, min(local.DefaultNegativeTTL, cmp.Or(given.TTL, local.DefaultTTL), cmp.Or(given.Fresh, local.DefaultTTL)))
	meant.ChangeTimeout = cmp.Or(given.ChangeTimeout, local.DefaultChangeTimeout)
	return given, meant
}

func (d drawn) String() string {
	var fields []string
	for _, name := range slices.Sorted(maps.Keys(d)) {
		value := choices[name][d[name]]
		if reflect.TypeOf(value).Kind() == reflect.Func || name == "Codec" {
			value = fmt.Sprint("choice ", d[name])
		}
		fields = append(fields, fmt.Sprintf("%s: %v", name, value))
	}
	return "Options{" + strings.Join(fields, ", ") + "}"
}
