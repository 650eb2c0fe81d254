package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/config/typed"
)

// The functions of this file return parsers for Option.Set. Unless they say otherwise, those ignore blanks and quotes
// around a value, and the case of its letters.

func Text(to *string) func(string) error {
	return func(v string) error {
		*to = typed.Trim(v)
		return nil
	}
}

// Label returns a parser for a name, which trims the characters for which ignored is true. It keeps quotes, because other
// nodes may have the name with them: see WarnOfName.
func Label(to *string, ignored func(rune) bool) func(string) error {
	return func(v string) error {
		*to = strings.TrimFunc(v, ignored)
		return nil
	}
}

// FirstOf returns a parser that stores the first non-empty one of comma-separated values. So a deployment can give a
// variable and a fallback.
func FirstOf(to *string) func(string) error {
	return func(v string) error {
		for value := range strings.SplitSeq(typed.Trim(v), ",") {
			if *to = typed.Trim(value); *to != "" {
				break
			}
		}
		return nil
	}
}

// List returns a parser for a list of addresses, which may be a JSON array. cluster.Start validates the addresses.
func List(to *[]string) func(string) error {
	return func(v string) error {
		var entries []string
		if v = typed.Trim(v); strings.HasPrefix(v, "[") && json.Unmarshal([]byte(v), &entries) == nil {
			v = strings.Join(entries, ",")
		}
		*to = typed.List(v)
		return nil
	}
}

var switches = map[string]bool{
	"on": true, "true": true, "t": true, "yes": true, "y": true, "1": true, "enabled": true,
	"off": false, "false": false, "f": false, "no": false, "n": false, "0": false, "disabled": false, "none": false,
}

// Word returns a value without blanks and quotes, in lower case.
func Word(v string) string { return strings.ToLower(typed.Trim(v)) }

// IsOff reports whether a value is off, none or the like.
func IsOff(v string) bool {
	on, ok := switches[Word(v)]
	return ok && !on
}

// Switch returns a parser for on or off, and for synonyms such as true and no.
func Switch(to *bool) func(string) error { return OneOf(to, switches, "on or off") }

func OneOf(to *bool, words map[string]bool, want string) func(string) error {
	return func(v string) error {
		var ok bool
		if *to, ok = words[Word(v)]; !ok {
			return errors.New("want " + want)
		}
		return nil
	}
}

// Loopback is the host of an address that names only a port.
const Loopback = "127.0.0.1"

// Addr returns a parser for host:port. It completes a bare port with the given host.
func Addr(to *string, host string) func(string) error {
	return func(v string) error {
		v = typed.Trim(v)
		if _, err := strconv.ParseUint(v, 10, 16); err == nil {
			v = net.JoinHostPort(host, v)
		}
		_, port, err := net.SplitHostPort(v)
		if err == nil {
			_, err = strconv.ParseUint(port, 10, 16)
		}
		if err != nil {
			return errors.New("want host:port, like 127.0.0.1:7946 or [::1]:7946, with a port from 0 to 65535")
		}
		*to = v
		return nil
	}
}

// NoPassword wraps a parser so that it refuses a URL with a password. It is for settings that the node validates later,
// with an error that would quote the value.
func NoPassword(set func(string) error) func(string) error {
	return func(v string) error {
		if WithoutPassword(v) != v {
			return errors.New("want an address, and no URL")
		}
		return set(v)
	}
}

// Number returns a parser for an integer from least to most. It reads "off" as 0.
func Number(to *int, least, most int) func(string) error {
	return func(v string) (err error) {
		if IsOff(v) {
			v = "0"
		}
		if *to, err = strconv.Atoi(typed.Trim(v)); err != nil || *to < least || *to > most {
			return fmt.Errorf("want a number from %d to %d", least, most)
		}
		return nil
	}
}

// Duration returns a parser for a duration from least to most. It reads "off" as 0.
func Duration(to *time.Duration, least, most time.Duration) func(string) error {
	return func(v string) error {
		if IsOff(v) {
			v = "0"
		}
		var fault string
		if *to, fault = typed.Duration(typed.Trim(v)); fault != "" || *to < least || *to > most {
			return fmt.Errorf("%swant a duration from %v to %v, like 5s", fault, least, most)
		}
		return nil
	}
}

// DurationOrNone is like Duration, but stores -1 for "off" or 0. It is for fields in which a negative value disables a feature.
func DurationOrNone(to *time.Duration, most time.Duration) func(string) error {
	return func(v string) error {
		err := Duration(to, 0, most)(v)
		if *to == 0 {
			*to = -1
		}
		return err
	}
}

// UnlessEmpty wraps a parser so that an empty value leaves the setting unchanged.
func UnlessEmpty(set func(string) error) func(string) error {
	return func(v string) error {
		if typed.Trim(v) == "" {
			return nil
		}
		return set(v)
	}
}

func Size(to *int64) func(string) error {
	return func(v string) (err error) {
		*to, err = typed.Size(typed.Trim(v))
		return err
	}
}

func ValueSize(to *int, most int64) func(string) error {
	return func(v string) error {
		n, err := typed.Size(typed.Trim(v))
		if err == nil && (n < 1<<10 || n > most) {
			err = fmt.Errorf("want a size from 1KiB to %dMiB", most>>20)
		}
		*to = int(n)
		return err
	}
}
