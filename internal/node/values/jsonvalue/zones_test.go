//go:build long

package jsonvalue

import (
	"database/sql"
	"encoding/json"
	"math"
	"reflect"
	"regexp"
	"testing"
	"time"
)

type (
	embeddedTime struct{ time.Time }
	pointedTime  struct{ *time.Time }
	deletedAt    sql.NullTime // as in gorm
	definedTime  time.Time
	wallClock    struct{ At time.Time }
)

func (d deletedAt) MarshalJSON() ([]byte, error)    { return json.Marshal(d.Time) }
func (d *deletedAt) UnmarshalJSON(b []byte) error   { return json.Unmarshal(b, &d.Time) }
func (d definedTime) MarshalText() ([]byte, error)  { return time.Time(d).MarshalText() }
func (d *definedTime) UnmarshalText(b []byte) error { return (*time.Time)(d).UnmarshalText(b) }
func (w wallClock) MarshalText() ([]byte, error)    { return []byte(w.At.Format(time.TimeOnly)), nil }
func (w *wallClock) UnmarshalText([]byte) error     { return nil }

// These are the offsets from before the time zones.
var (
	berlin  = time.FixedZone("LMT", 53*60+28)
	newYork = time.FixedZone("LMT", -(4*3600 + 56*60 + 2))
)

func TestTimeKeepsItsInstant(t *testing.T) {
	timeInJSON := regexp.MustCompile(`\d{4}-[^"]*`)
	for want, when := range map[string]time.Time{
		"0001-01-01T00:00:00Z":      time.Time{}.In(berlin),
		"1890-05-01T00:00:32+00:54": time.Date(1890, 5, 1, 0, 0, 0, 0, berlin),
		"1880-05-01T00:00:02-04:56": time.Date(1880, 5, 1, 0, 0, 0, 0, newYork),
		"2026-05-01T00:00:00+05:45": time.Date(2026, 5, 1, 0, 0, 0, 0, time.FixedZone("", 5*3600+45*60)),
	} {
		before := when
		for _, p := range []trip{
			of(when), of(&when), of[any](when), of([]time.Time{when}), of([1]time.Time{when}), of(sql.NullTime{Time: when}),
			of(map[string]time.Time{"k": when}), of(map[time.Time]int{when: 1}), of(map[string]any{"k": &when}),
			of(struct{ M map[int]*time.Time }{map[int]*time.Time{1: &when}}),
			of(embeddedTime{when}), of[any](pointedTime{&when}),
			of([]deletedAt{{Time: when}}), of(definedTime(when)), of((*definedTime)(&when)),
		} {
			text, err := For(p.t).Marshal(p.value, math.MaxInt)
			if err != nil || string(timeInJSON.Find(text)) != want || json.Unmarshal(text, reflect.New(p.t).Interface()) != nil {
				t.Errorf("%v: %s, %v, want %s in it", p.t, text, err, want)
			}
		}
		if back, _ := time.Parse(time.RFC3339, want); !back.Equal(when) || when.Location() != before.Location() {
			t.Errorf("%v comes back as %v, and the caller now has %v", before, back, when)
		}
	}
}

func TestMarshalerWithoutZoneKeepsItsWallClock(t *testing.T) {
	text, err := For(reflect.TypeFor[wallClock]()).Marshal(wallClock{time.Date(1, 1, 1, 9, 30, 0, 0, berlin)}, math.MaxInt)
	if string(text) != `"09:30:00"` {
		t.Errorf("got %s, %v", text, err)
	}
}
