//go:build long

package main

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"
)

// A busy machine answers late. The story says how often, and does not fail.
func TestStoryCountsLateAnswers(t *testing.T) {
	t.Parallel()
	sessions, err := readSessions("../../testdata/vendure-sessions.jsonl", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	f := &fakeCluster{t: t, wrong: "late", entries: make(map[string]fakeEntry), near: make(map[string]bool)}
	st := newStory(newScreen(&out, false), f, sessions, 200)
	st.ttl = 100 * time.Millisecond
	defer st.c.Close()
	if err := st.play(context.Background()); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	if late := st.c.Late(); late == 0 || !strings.Contains(out.String(), "took longer than 1s: "+number(late)+".") {
		t.Errorf("the late answer is not mentioned:\n%s", out.String())
	}
}

// Every mistake of the cluster ends the story with an error.
func TestStoryFindsMistakes(t *testing.T) {
	sessions, err := readSessions("../../testdata/vendure-sessions.jsonl", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for wrong, want := range map[string]string{
		"":                 "",
		"start":            "starting n4",
		"stop":             "stopping n3",
		"null is dropped":  "is not what was written",
		"no near copies":   `came from "peer `,
		"logout not seen":  "after a logout on n3: n1: GET",
		"late write":       "a late write of a deleted session: n1",
		"stale":            "after an overwrite on n2: n1: GET",
		"never expires":    "answered 200, want 404",
		"not all cleared":  "after a clear on n2: n1: GET",
		"cleared too much": "after the clear of another cache",
		"write refused":    "answered 503",
		"lost on leave":    "key-",
		"lost in a crash":  "key-",

		"refused in a restart":  "answered 503",
		"refused after a crash": "answered 503",
		"lost in a reboot":      "answered 404, want 200",
		"revived in a reboot":   "answered 200, want 404",
	} {
		t.Run(wrong, func(t *testing.T) {
			t.Parallel()
			var out bytes.Buffer
			f := &fakeCluster{t: t, wrong: wrong, entries: make(map[string]fakeEntry), near: make(map[string]bool)}
			st := newStory(newScreen(&out, false), f, sessions, 200)
			st.ttl = 100 * time.Millisecond
			defer st.c.Close()
			err := st.play(context.Background())
			switch {
			case want == "" && err != nil:
				t.Fatalf("%v\n%s", err, out.String())
			case want == "" && !strings.Contains(out.String(), "\nOK: "):
				t.Fatalf("the last line is missing: %s", out.String())
			case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
				t.Fatalf("error %v, want %q\n%s", err, want, out.String())
			}
		})
	}
}
