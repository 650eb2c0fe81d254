//go:build long

package jsonvalue

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/values/deepcopy"
)

// Each seed makes a type, whose fields may hide each other, and a value. The default codec refuses the type or the
// value, or brings the value back whole. The copy of a hot value equals a second decoding, and shares nothing.
func TestWholeOrRefused(t *testing.T) {
	outcomes := make(map[string]uint64)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		m := &maker{Rand: rand.New(rand.NewPCG(seed, 2)), lossy: true}
		v := m.value(m.typ(1+m.IntN(3)), 5)
		outcome, err := checkWhole(v)
		if err != nil {
			t.Fatalf("-seed %d -seeds 1: %v: %v", seed, v.Type(), err)
		}
		outcomes[outcome]++
	}
	t.Log(outcomes)
	for _, outcome := range []string{"type refused", "value refused", "whole", "whole and copied"} {
		if outcomes[outcome] < *seeds/20 {
			t.Errorf("too few values are %q", outcome)
		}
	}
}

func checkWhole(v reflect.Value) (outcome string, _ error) {
	typ := For(v.Type())
	typ.Whole = true
	if typ.LostField() != "" {
		return "type refused", nil
	}
	text, err := typ.Marshal(v.Interface(), math.MaxInt)
	if err != nil {
		return "value refused", nil
	}
	got := reflect.New(v.Type())
	if fit, err := typ.Read(text, got.Interface()); err != nil || fit.Incomplete {
		return "", fmt.Errorf("%s is a miss: %v", text, err)
	}
	if !alike(got.Elem(), v) {
		return "", fmt.Errorf("%s gives\n%#v, want\n%#v", text, got.Elem(), v)
	}
	plan := deepcopy.For(v.Type(), typ.IsForeign)
	if plan == nil {
		return "whole", nil
	}
	again, copied := reflect.New(v.Type()), plan.Copy(got.Elem())
	if _, err := typ.Read(text, again.Interface()); err != nil || !reflect.DeepEqual(copied.Interface(), again.Interface()) {
		return "", fmt.Errorf("the copy of %s is %#v: %v", text, copied.Elem(), err)
	}
	wipe(copied)
	if !reflect.DeepEqual(got.Interface(), again.Interface()) {
		return "", errors.New("the copy shares a part with the original")
	}
	return "whole and copied", nil
}

// alike is reflect.DeepEqual but for what JSON cannot tell apart: nil and empty, and the forms of a number or a time.
// The content of an interface takes other types, so TestProperty checks that.
func alike(a, b reflect.Value) bool {
	if !a.IsValid() || !b.IsValid() {
		return false
	}
	if a.CanInterface() {
		switch x, y := addressable(a).Addr().Interface(), addressable(b).Addr().Interface(); x := x.(type) {
		case *big.Int, *big.Rat:
			return fmt.Sprint(x) == fmt.Sprint(y)
		case *big.Float:
			return x.Cmp(y.(*big.Float)) == 0
		case *time.Time:
			return x.Equal(*y.(*time.Time))
		case *json.RawMessage:
			return bytes.Equal(bytes.TrimPrefix(*x, []byte("null")), *y.(*json.RawMessage))
		}
	}
	switch a.Kind() {
	case reflect.Interface:
		return true
	case reflect.Pointer:
		return a.IsNil() && b.IsNil() || alike(targetOrZero(a), targetOrZero(b))
	case reflect.Slice, reflect.Array:
		for i := range min(a.Len(), b.Len()) {
			if !alike(a.Index(i), b.Index(i)) {
				return false
			}
		}
		return a.Len() == b.Len()
	case reflect.Map:
		for key, value := range a.Seq2() {
			if !alike(value, b.MapIndex(key)) {
				return false
			}
		}
		return a.Len() == b.Len()
	case reflect.Struct:
		for i := range a.NumField() {
			if !alike(a.Field(i), b.Field(i)) {
				return false
			}
		}
		return true
	}
	return a.Equal(b)
}

func targetOrZero(p reflect.Value) reflect.Value {
	if p.IsNil() {
		return reflect.Zero(p.Type().Elem())
	}
	return p.Elem()
}

// wipe clears every block that the holder of v can reach.
func wipe(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		wipe(v.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		for _, elem := range v.Seq2() {
			wipe(elem)
		}
		if v.Kind() == reflect.Map {
			v.Clear()
		}
	case reflect.Struct:
		for f, value := range v.Fields() {
			if f.IsExported() {
				wipe(value)
			}
		}
	}
	if v.CanSet() {
		v.SetZero()
	}
}
