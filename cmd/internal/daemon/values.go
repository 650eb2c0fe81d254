package daemon

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/peercache/peercache/internal/typed"
)

// The functions of this file return the set of an option. Unless they say otherwise, they ignore
// blanks and quotes around a value, and the case of its letters.

func text(to *string) func(string) error {
	return func(v string) error {
		*to = typed.Trim(v)
		return nil
	}
}

// label takes a name, without the ignored characters around it. It keeps quotes, because other nodes
// may have the name with them: see warnOfNames.
func label(to *string, ignored func(rune) bool) func(string) error {
	return func(v string) error {
		*to = strings.TrimFunc(v, ignored)
		return nil
	}
}

// firstOf takes the first of some values that is not empty. So a manifest can name a variable and a fallback.
func firstOf(to *string) func(string) error {
	return func(v string) error {
		for value := range strings.SplitSeq(typed.Trim(v), ",") {
			if *to = typed.Trim(value); *to != "" {
				break
			}
		}
		return nil
	}
}

func unprintable(r rune) bool { return !unicode.IsPrint(r) }

// fileName takes the name of a file. It keeps blanks and quotes if that file exists. A leading ~ is the home folder.
func fileName(to *string) func(string) error {
	return func(v string) (err error) {
		if _, err := os.Stat(v); err != nil {
			v = typed.Trim(v)
		}
		*to, err = expandHome(v)
		return err
	}
}

// list takes addresses, also as a JSON list. cluster.Start checks them.
func list(to *[]string) func(string) error {
	return func(v string) error {
		var entries []string
		if v = typed.Trim(v); strings.HasPrefix(v, "[") && json.Unmarshal([]byte(v), &entries) == nil {
			v = strings.Join(entries, ",")
		}
		*to = typed.List(v)
		return nil
	}
}

var (
	switches = map[string]bool{
		"on": true, "true": true, "t": true, "yes": true, "y": true, "1": true, "enabled": true,
		"off": false, "false": false, "f": false, "no": false, "n": false, "0": false, "disabled": false, "none": false,
	}
	formats = map[string]bool{"json": true, "text": false, "logfmt": false, "plain": false, "console": false}
)

// word returns a value without blanks and quotes, in lower case.
func word(v string) string { return strings.ToLower(typed.Trim(v)) }

// isOff reports whether a value is off, none or the like.
func isOff(v string) bool {
	on, ok := switches[word(v)]
	return ok && !on
}

func oneOf(to *bool, words map[string]bool, want string) func(string) error {
	return func(v string) error {
		var ok bool
		if *to, ok = words[word(v)]; !ok {
			return errors.New("want " + want)
		}
		return nil
	}
}

func level(to *slog.Level) func(string) error {
	return func(v string) error {
		name := word(v)
		if same, ok := map[string]string{"trace": "debug", "information": "info", "warning": "warn", "err": "error"}[name]; ok {
			name = same
		}
		if to.UnmarshalText([]byte(name)) != nil {
			return errors.New("unknown name: want debug, info, warn or error")
		}
		return nil
	}
}

const loopback = "127.0.0.1"

func (c *config) setBind(v string) error {
	err := addr(&c.Bind, loopback)(v)
	if err != nil && c.program == Peercache { // redis-server has a flag of this name
		err = fmt.Errorf("%w; it is for other nodes, and Redis clients connect at -redis", err)
	}
	return err
}

// setPeer follows setBind.
func (c *config) setPeer(v string) error {
	host, _, _ := net.SplitHostPort(c.Bind)
	return addr(&c.Peer, host)(v)
}

// addr takes an address, or a port on a host.
func addr(to *string, host string) func(string) error {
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

// noPassword refuses a URL with a password for a setting that the node checks itself, because its error quotes the value.
func noPassword(set func(string) error) func(string) error {
	return func(v string) error {
		if withoutPassword(v) != v {
			return errors.New("want an address, and no URL")
		}
		return set(v)
	}
}

// httpAddr takes an address, also as a browser shows it.
func httpAddr(to *string) func(string) error {
	return func(v string) error {
		return addr(to, loopback)(strings.TrimSuffix(strings.TrimPrefix(typed.Trim(v), "http://"), "/"))
	}
}

// number takes a whole number. Off is 0.
func number(to *int, least, most int) func(string) error {
	return func(v string) (err error) {
		if isOff(v) {
			v = "0"
		}
		if *to, err = strconv.Atoi(typed.Trim(v)); err != nil || *to < least || *to > most {
			return fmt.Errorf("want a number from %d to %d", least, most)
		}
		return nil
	}
}

// duration takes a duration. Off is 0.
func duration(to *time.Duration, least, most time.Duration) func(string) error {
	return func(v string) error {
		if isOff(v) {
			v = "0"
		}
		var fault string
		if *to, fault = typed.Duration(typed.Trim(v)); fault != "" || *to < least || *to > most {
			return fmt.Errorf("%swant a duration from %v to %v, like 5s", fault, least, most)
		}
		return nil
	}
}

// durationOrNone reads a duration, and makes "off" or 0 the negative one that stands for none.
func durationOrNone(to *time.Duration, most time.Duration) func(string) error {
	return func(v string) error {
		err := duration(to, 0, most)(v)
		if *to == 0 {
			*to = -1
		}
		return err
	}
}

// unlessEmpty leaves a setting at its zero value if nothing is given.
func unlessEmpty(set func(string) error) func(string) error {
	return func(v string) error {
		if typed.Trim(v) == "" {
			return nil
		}
		return set(v)
	}
}

func size(to *int64) func(string) error {
	return func(v string) (err error) {
		*to, err = typed.Size(typed.Trim(v))
		return err
	}
}

func valueSize(to *int) func(string) error {
	return func(v string) error {
		n, err := typed.Size(typed.Trim(v))
		if err == nil && (n < 1<<10 || n > maxValue) {
			err = errors.New("want a size from 1KiB to 16MiB")
		}
		*to = int(n)
		return err
	}
}
