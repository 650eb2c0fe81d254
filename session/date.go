package session

import (
	"errors"
	"fmt"
	"strconv"
	"time"
)

// date is a time as JavaScript writes it: with milliseconds and Z. A year outside 0 to 9999 has
// a sign and six digits.
type date time.Time

func (d date) MarshalText() ([]byte, error) {
	t, format := time.Time(d).UTC(), "%04d"
	if year := t.Year(); max(year, -year) > 999_999 {
		return nil, errors.New("session: the year has more than six digits")
	} else if year < 0 || year > 9999 {
		format = "%+07d"
	}
	return t.AppendFormat(fmt.Appendf(nil, format, t.Year()), "-01-02T15:04:05.000Z"), nil
}

func (d *date) UnmarshalText(b []byte) error {
	s, shift := string(b), 0
	if year, err := strconv.Atoi(s[:min(7, len(s))]); err == nil && len(s) > 7 && (s[0] == '+' || s[0] == '-') {
		// time.Parse needs a year of four digits. The calendar repeats every 400 years.
		similar := 2000 + year%400
		s, shift = strconv.Itoa(similar)+s[7:], year-similar
	}
	t, err := time.Parse(time.RFC3339, s)
	if t = t.UTC().AddDate(shift, 0, 0); t.IsZero() {
		t = t.Add(time.Nanosecond) // the zero time would mean that the session never ends
	}
	*d = date(t)
	return err
}
