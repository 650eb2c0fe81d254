package session

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// essentials are the fields that decide how a session is cached.
type essentials struct {
	token   string
	expires time.Time
	user    string
}

func TestParse(t *testing.T) {
	end := time.Date(2027, 11, 24, 2, 20, 36, 684e6, time.UTC)
	for doc, want := range map[string]essentials{
		`{"token":"t"}`: {token: "t"},
		` { "x" : [1, {"token":"u"}], "token" : "\u0074", "expires" : null, "user" : null } `:     {token: "t"},
		`{"Token":"T","token":"t","TOKEN":"X","User":{"id":1}}`:                                   {token: "t"},
		`{"token":"t","expires":"2027-11-24T02:20:36.684Z","user":{"id":7,"identifier":"a"}}`:     {token: "t", expires: end, user: "7"},
		`{"token":"t","expires":"2027-11-24T03:20:36.684+01:00","user":{"id":"e3-b0","ID":"no"}}`: {token: "t", expires: end, user: "e3-b0"},
		`{"token":"t","user":{"id":null}}`:                                                        {token: "t"},
		`{"token":"t","user":{"id":100000000000000000000000}}`:                                    {token: "t", user: "100000000000000000000000"},
	} {
		s := read(t, doc)
		got := essentials{token: s.Token, expires: s.Expires}
		if s.User != nil {
			got.user = s.User.ID.String()
		}
		if got != want {
			t.Errorf("%s: %+v, want %+v", doc, got, want)
		}
	}
}

func TestNotSessions(t *testing.T) {
	c := alone(t, Options{})
	for doc, want := range map[string]string{
		``: "want a JSON object", `{`: "want a JSON object", `{"token":"t"} x`: "want a JSON object", "{\"token\":\"\xff\"}": "want a JSON object",
		`[]`: "want a JSON object", `"secret"`: "want a JSON object",
		`null`: "no token", `{}`: "no token", `{"token":""}`: "no token", `{"token":null}`: "no token", `{"Token":"secret"}`: "no token",
		`{"token":5}`:                            "token is not a string",
		`{"token":"secret","expires":1}`:         "expires is not a date",
		`{"token":"t","expires":"secret"}`:       "expires is not a date",
		`{"token":"t","user":"secret"}`:          "user is not an object",
		`{"token":"t","user":[{"id":"secret"}]}`: "user is not an object",
	} {
		var s CachedSession
		err := s.UnmarshalJSON([]byte(doc))
		if err == nil {
			err = c.Set(t.Context(), s)
		}
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: error %v, want %q", doc, err, want)
		}
	}
}
