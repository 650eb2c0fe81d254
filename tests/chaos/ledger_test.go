//go:build long

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/chaos/call"
)

func TestLedgerFindsMistakes(t *testing.T) {
	calls := newLedger("c", true, false, rand.New(rand.NewPCG(1, 2)))
	set, read := calls.call(call.Set, "k", "t"), calls.call(call.Read, "k")
	del, invalidate := calls.call(call.Delete, "k"), calls.call(call.Invalidate, "", "t")
	value, err := json.Marshal(set.Value)
	if err != nil {
		t.Fatal(err)
	}
	end := time.Now().Add(call.TTL)
	hit := call.Result{Found: value, Stored: value, Expires: end}
	for _, c := range []struct {
		name   string
		before []call.Call
		call   call.Call
		result call.Result
		want   error
	}{
		{"a hit", []call.Call{set}, read, hit, nil},
		{"a miss", []call.Call{set}, read, call.Result{}, errLost},
		{"other bytes", []call.Call{set}, read, call.Result{Found: value, Stored: append(bytes.Clone(value), '\n'), Expires: end}, errWrong},
		{"no expiry", []call.Call{set}, read, call.Result{Found: value, Stored: value}, errWrong},
		{"a hit after Delete", []call.Call{set, del}, read, hit, errWrong},
		{"a hit after Clear", []call.Call{set, calls.call(call.Clear, "")}, read, hit, errWrong},
		{"a hit after InvalidateTags", []call.Call{set, invalidate}, read, hit, errWrong},
		{"a miss after another tag", []call.Call{set, calls.call(call.Invalidate, "", "u")}, read, call.Result{}, errLost},
		{"a refused late Set", []call.Call{del}, set, call.Result{Refused: true}, nil},
		{"a late Set of a key", []call.Call{del}, set, call.Result{}, errWrong},
		{"a late Set of a tag", []call.Call{invalidate}, set, call.Result{}, errWrong},
		{"a false refusal", nil, set, call.Result{Refused: true}, errLost},
		{"an Update of nothing", []call.Call{set}, calls.call(call.Update, "k"), call.Result{}, errLost},
		{"an Add that counts twice", nil, calls.call(call.Add, "sum"), call.Result{Found: []byte("2")}, errWrong},
	} {
		l := newLedger("c", true, false, calls.rng)
		for _, before := range c.before {
			if err := l.record(before, call.Result{}); err != nil {
				t.Fatal(err)
			}
		}
		if err := l.record(c.call, c.result); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}

func TestLoginsFindMistakes(t *testing.T) {
	l := newLogins(call.SCS, rand.New(rand.NewPCG(1, 2)))
	login, read := l.next(), call.Call{Op: call.Read, Key: "cookie"}
	hit := call.Result{Found: []byte(login.Value.Text)}
	for i, step := range []struct {
		call   call.Call
		result call.Result
		want   error
	}{
		{login, call.Result{Refused: true}, errLost},
		{login, call.Result{Cookie: "cookie"}, nil},
		{read, hit, nil},
		{read, call.Result{}, errLost},
		{call.Call{Op: call.Delete, Key: "cookie"}, hit, nil},
		{read, call.Result{}, nil},
		{read, hit, errWrong},
	} {
		if err := l.record(step.call, step.result); !errors.Is(err, step.want) {
			t.Errorf("step %d: got %v, want %v", i, err, step.want)
		}
	}
}
