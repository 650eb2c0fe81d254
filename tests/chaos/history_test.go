//go:build long

package main

import (
	"errors"
	"testing"
	"time"
)

func TestHistoryJudgesReads(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	h := history{
		{text: "first", began: at(10), confirmed: at(12)},
		{text: "second", began: at(20), confirmed: at(24)},
		{text: "beside the second", began: at(21), confirmed: at(23)},
		{text: "failed", began: at(30)},
		{text: "", began: at(40), confirmed: at(42)},
	}
	for _, c := range []struct {
		writes int // that have begun
		second int64
		found  string
		want   error
	}{
		{1, 11, "", nil},
		{1, 11, "first", nil},
		{1, 13, "", errLost},
		{1, 13, "never written", errWrong},
		{3, 22, "first", nil},
		{3, 25, "first", errWrong},
		{3, 25, "second", nil},
		{3, 25, "beside the second", nil},
		{4, 35, "second", nil},
		{4, 35, "failed", nil},
		{4, 35, "", errLost},
		{5, 43, "", nil},
		{5, 43, "second", errWrong},
	} {
		if got := h[:c.writes].judge(c.found, at(c.second)); !errors.Is(got, c.want) {
			t.Errorf("%q at second %d: got %v, want %v", c.found, c.second, got, c.want)
		}
	}
}
