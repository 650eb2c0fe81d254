package main

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
	"time"
)

// Only the two dates change, and only if they must.
func TestReadSessions(t *testing.T) {
	const path = "../../testdata/vendure-sessions.jsonl"
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	lines := bytes.Split(bytes.TrimSpace(b), []byte("\n"))
	for _, now := range []time.Time{
		time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(2035, 6, 7, 8, 9, 10, 11, time.UTC),
	} {
		list, err := readSessions(path, now)
		if err != nil || len(list) != len(lines) {
			t.Fatalf("%d sessions, want %d, error %v", len(list), len(lines), err)
		}
		for i, s := range list {
			var was, is map[string]any
			for doc, v := range map[*[]byte]*map[string]any{&lines[i]: &was, &s.doc: &is} {
				if err := json.Unmarshal(*doc, v); err != nil {
					t.Fatalf("%s: %v", *doc, err)
				}
			}
			if is["token"] != s.token {
				t.Errorf("token %v, want %s", is["token"], s.token)
			}
			ends, err := time.Parse(time.RFC3339, is["expires"].(string))
			if err != nil || !ends.After(now) || len(is["expires"].(string)) != len(was["expires"].(string)) {
				t.Errorf("at %v: expires %v, error %v", now, is["expires"], err)
			}
			wasEnds, err := time.Parse(time.RFC3339, was["expires"].(string))
			if err != nil {
				t.Fatal(err)
			}
			moved := is["cacheExpiry"].(float64) - was["cacheExpiry"].(float64)
			if d := ends.Sub(wasEnds).Seconds() - moved; d > 0.001 || d < -0.001 {
				t.Errorf("expires moved by %v, cacheExpiry by %v s", ends.Sub(wasEnds), moved)
			}
			if moved == 0 && !bytes.Equal(lines[i], s.doc) {
				t.Errorf("the session changed without need: %s", s.doc)
			}
			for _, m := range []map[string]any{was, is} {
				delete(m, "expires")
				delete(m, "cacheExpiry")
			}
			a, _ := json.Marshal(was)
			b, _ := json.Marshal(is)
			if !bytes.Equal(a, b) {
				t.Errorf("more than the dates changed: %s", s.doc)
			}
		}
	}
}
