package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"strconv"
	"time"
)

// shopSession is a session as a shop wrote it.
type shopSession struct {
	token string
	user  string
	doc   []byte // the JSON
}

func (s shopSession) path() string { return sessionsPath + "/" + s.token }

// readSessions reads the sessions of a shop. They end on fixed dates, so it moves the dates
// of all by the same number of days, so that none ends before tomorrow. Everything else
// stays as it is.
func readSessions(path string, now time.Time) ([]shopSession, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	lines := bytes.Split(bytes.TrimSpace(b), []byte("\n"))
	docs := make([]fields, len(lines))
	shift := time.Duration(0)
	for i, line := range lines {
		if err := json.Unmarshal(line, &docs[i]); err != nil {
			return nil, fmt.Errorf("%s: line %d: %w", path, i+1, err)
		}
		const day = 24 * time.Hour
		if late := now.Add(day).Sub(docs[i].Expires); late > shift {
			shift = (late + day - 1).Truncate(day)
		}
	}
	list := make([]shopSession, len(lines))
	for i, d := range docs {
		list[i] = shopSession{token: d.Token, user: cmp.Or(d.User.Identifier, "a guest"), doc: moved(lines[i], d, shift)}
	}
	return list, nil
}

// fields are the parts of a session that the demo needs.
type fields struct {
	Token       string      `json:"token"`
	Expires     time.Time   `json:"expires"`
	CacheExpiry json.Number `json:"cacheExpiry"`
	User        struct {
		Identifier string `json:"identifier"`
	} `json:"user"`
}

// moved returns the JSON of a session with both dates moved.
func moved(line []byte, d fields, shift time.Duration) []byte {
	const iso = "2006-01-02T15:04:05.000Z"
	expiry, _ := d.CacheExpiry.Float64() // the decoder has checked that it is a number
	line = bytes.Replace(line, fmt.Appendf(nil, `"expires":%q`, d.Expires.UTC().Format(iso)),
		fmt.Appendf(nil, `"expires":%q`, d.Expires.Add(shift).UTC().Format(iso)), 1)
	return bytes.Replace(line, []byte(`"cacheExpiry":`+d.CacheExpiry.String()),
		append([]byte(`"cacheExpiry":`), strconv.FormatFloat(math.Round((expiry+shift.Seconds())*1e3)/1e3, 'f', -1, 64)...), 1)
}
