//go:build long

package daemon

import (
	"net/url"
	"reflect"
	"strings"
	"testing"
)

// The path is read as it was sent, without the changes that package url makes.
func TestSplitPath(t *testing.T) {
	for path, want := range map[string][]string{
		"/v1/sessions":                      {"v1", "sessions"},
		"/v1/caches/c/x%2Fy":                {"v1", "caches", "c", "x/y"},
		"/v1/caches/c/x%2fy|z":              {"v1", "caches", "c", "x/y|z"},
		"/v1/caches/c/x%2Fy\"<ü>^":          {"v1", "caches", "c", "x/y\"<ü>^"},
		"/v1/caches/c/..":                   {"v1", "caches", "c", ".."},
		"/v1/caches/c/%2E%2E":               {"v1", "caches", "c", ".."},
		"/v1/caches/c/a+b%2Bc%20d;e=f":      {"v1", "caches", "c", "a+b+c d;e=f"},
		"/v1/caches/c/":                     {"v1", "caches", "c", ""},
		"//v1//":                            {"", "v1", "", ""},
		"/v1/caches/c/k?ttl=1s":             {"v1", "caches", "c", "k"},
		"/v1/caches/c/k%3Fttl=1s":           {"v1", "caches", "c", "k?ttl=1s"},
		"http://host/v1/caches/c/x%2Fy|%00": {"v1", "caches", "c", "x/y|\x00"},
	} {
		u, err := url.ParseRequestURI(path)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := splitPath(u); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %q, error %v, want %q", path, got, err, want)
		}
	}
	for _, u := range []*url.URL{{Path: "*"}, {Path: ""}, {Opaque: "x"}} { // OPTIONS *, CONNECT
		if got, err := splitPath(u); err == nil {
			t.Errorf("%+v: %q", u, got)
		}
	}
}

// FuzzSplitPath checks that an escaped key comes back unchanged. It also checks that the
// segments of any path, when escaped again, give the same segments.
func FuzzSplitPath(f *testing.F) {
	for _, key := range []string{"k", "/", "..", "\x00", "\xff", "%2F", "a b+c?d#e", "|", "ü", ""} {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) {
		for _, escaped := range []string{percent(key), url.PathEscape(key)} {
			u, err := url.ParseRequestURI("/v1/caches/c/" + escaped)
			if err != nil {
				t.Fatalf("%q: %v", key, err)
			}
			segments, err := splitPath(u)
			if err != nil || len(segments) != 4 || segments[3] != key {
				t.Fatalf("%q as %s: %q, error %v", key, escaped, segments, err)
			}
		}
		u, err := url.ParseRequestURI(key)
		if err != nil {
			return
		}
		segments, err := splitPath(u)
		if err != nil {
			return
		}
		path := ""
		for _, s := range segments {
			path += "/" + percent(s)
		}
		u, err = url.ParseRequestURI(path)
		if err != nil {
			t.Fatalf("%q: %v", path, err)
		}
		again, err := splitPath(u)
		if err != nil || strings.Join(again, "\x00/") != strings.Join(segments, "\x00/") {
			t.Fatalf("%q, then %q, error %v", segments, again, err)
		}
	})
}
