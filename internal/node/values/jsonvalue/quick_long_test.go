//go:build long

package jsonvalue

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
)

// damaged returns text with one small change.
func (m *maker) damaged(text []byte) []byte {
	at := m.IntN(len(text) + 1)
	piece := pick(m, pick(m, pieces...), pick(m, pieces...), "", pick(m, " ", "\n\t\r", "\x00", "\x1f", "\x7f", "\xff", "\v"))
	return slices.Concat(text[:at], []byte(piece), text[min(at+pick(m, 0, 0, 1, m.IntN(8)), len(text)):])
}

// Each seed makes a type. It gets the JSON of one of its values, of another type, and damaged forms of both.
func TestQuickAgreesWithEncodingJSON(t *testing.T) {
	decoded := uint64(0)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		m := &maker{Rand: rand.New(rand.NewPCG(seed, 1)), lossy: true, noPointerKeys: true}
		typ := For(m.typ(m.IntN(4)))
		own, _ := json.Marshal(m.value(typ.root.t, 5).Interface())
		other, _ := json.Marshal(m.value(m.typ(2), 3).Interface())
		texts := [][]byte{own, other, m.damaged(other), bytes.ToLower(own)}
		for range 20 {
			texts = append(texts, m.damaged(own))
		}
		for _, text := range texts {
			done, err := typ.agrees(text)
			if err != nil {
				t.Fatalf("-seed %d -seeds 1: %v", seed, err)
			}
			if done {
				decoded++
			}
		}
	}
	if decoded < *seeds {
		t.Errorf("the quick decoder has read only %d texts", decoded)
	}
}
