package daemon

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/peercache/peercache/internal/config/settings"
	"github.com/peercache/peercache/internal/config/typed"
	"github.com/peercache/peercache/redisfront"
)

const (
	unixScheme = "unix:"
	redisPort  = "6379" // the default for an address without a port
)

const (
	errRedisAddr     settings.DiscreetError = "want host:port like 127.0.0.1:6379, with a port from 0 to 65535, or a Unix socket like unix:/run/peercache.sock"
	errRedisUserInfo settings.DiscreetError = "the address has a user, a password or options: want only the address, and the password in -" + passwordFlag + " or " + passwordVariable
	errPEM           settings.DiscreetError = "it is PEM text: want the name of a file that has it"
)

var (
	// socketURL matches how clients name a Unix socket.
	socketURL = regexp.MustCompile(`^(?i:unix|redis\+unix|redis\+socket|socket):(?://)?(.*)$`)
	// tcpURL matches a client's URL. Its database does not matter, since the node serves all.
	tcpURL   = regexp.MustCompile(`^(?i:(rediss|tls)|redis|tcp)://([^/]*)(?:/\d*)?$`)
	hostName = regexp.MustCompile(`^[\w.-]*$`)
	// credentials matches the forms user:password@host, path?password=… and host,password=….
	credentials = regexp.MustCompile(`^[^/]*@|://[^/].*@|[?,]\w+=`)
)

// orOff wraps the parser of an address so that "off" leaves the address empty. "0" is a port, so it does not mean off.
func orOff(set func(string) error) func(string) error {
	return func(v string) error {
		if settings.IsOff(v) && settings.Word(v) != "0" {
			return nil
		}
		return set(v)
	}
}

// setAddr parses the value of -redis: an address, a socket's path, or a URL as Redis clients take it.
func (r *redisConfig) setAddr(v string) (err error) {
	v = typed.Trim(v)
	socket, tcp := socketURL.FindStringSubmatch(v), tcpURL.FindStringSubmatch(v)
	switch {
	case v == "":
	case credentials.MatchString(v):
		return errRedisUserInfo
	case socket != nil && socket[1] != "":
		r.addr, err = socketAddr(socket[1])
	case tcp != nil:
		r.wantsTLS = tcp[1] != ""
		r.addr, err = hostPort(tcp[2], true)
	case isPath(v):
		r.addr, err = socketAddr(v)
	default:
		r.addr, err = hostPort(v, false)
	}
	return err
}

func socketAddr(path string) (string, error) {
	path, err := settings.ExpandHome(path)
	return unixScheme + path, err
}

func isPath(v string) bool {
	return filepath.IsAbs(v) || !strings.Contains(v, ":") && (strings.ContainsAny(v, `/\`) || strings.HasSuffix(v, ".sock"))
}

// hostPort completes an address that lacks its host or its port. Outside a URL it refuses a bare name other than localhost,
// because that is more likely a mistake such as "on" than a host.
func hostPort(v string, inURL bool) (string, error) {
	isIP := func(host string) bool {
		_, err := netip.ParseAddr(host)
		return err == nil
	}
	host, port, err := net.SplitHostPort(v)
	if err != nil {
		host, port = strings.Trim(v, "[]"), redisPort
		if _, err := strconv.Atoi(v); err == nil {
			host, port = "127.0.0.1", v
		} else if host == "" || !inURL && !isIP(host) && !strings.EqualFold(host, "localhost") {
			return "", errRedisAddr
		}
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil || !isIP(host) && !hostName.MatchString(host) {
		return "", errRedisAddr
	}
	return net.JoinHostPort(host, port), nil
}

// pemFile returns a parser for the path of a certificate or key file. It refuses PEM text, without quoting it.
func pemFile(to *string) func(string) error {
	return func(v string) error {
		if strings.Contains(v, "-----BEGIN") {
			return errPEM
		}
		return settings.FileName(to)(v)
	}
}

// errQuotedPrefix refuses a prefix with a stray opening quote. Its pattern would match no key, so its options, such as
// keep-deleted, would silently not apply.
var errQuotedPrefix = errors.New(`the prefix begins with a quote: a closing quote is probably missing; ` +
	`if the keys do begin with one, want a JSON list like ["\"sess:*=logins"]`)

// patterns returns the parser for -redis-cache, which appends the parsed patterns to *to and validates them.
func patterns(to *[]redisfront.Pattern) func(string) error {
	return func(v string) error {
		texts := splitPatterns(v)
		isJSON := json.Valid([]byte(typed.Trim(v)))
		for i, text := range texts {
			p, err := redisfront.ParsePattern(text)
			if err == nil && !isJSON && typed.OpensQuote(p.Match) {
				err = errQuotedPrefix
			}
			if err != nil && len(texts) > 1 {
				err = fmt.Errorf("pattern %d of %d: %w", i+1, len(texts), err)
			}
			if err != nil {
				return err
			}
			*to = append(*to, p)
		}
		return redisfront.Options{Patterns: *to}.Validate()
	}
}

// splitPatterns splits a JSON list, or patterns between line ends, semicolons, commas or blanks.
func splitPatterns(v string) (texts []string) {
	if json.Unmarshal([]byte(typed.Trim(v)), &texts) == nil {
		return texts
	}
	if inner := typed.Trim(v); !strings.ContainsAny(inner, `"'`) { // a single pair of quotes may enclose the whole list
		v = inner
	}
	for line := range strings.FieldsFuncSeq(v, func(r rune) bool { return r == '\n' || r == '\r' }) {
		for line != "" {
			var text string
			text, line = cutPattern(line)
			if text = typed.Trim(strings.TrimRight(text, ",; \t")); text != "" {
				texts = append(texts, text)
			}
		}
	}
	return texts
}

// cutPattern returns the first pattern of a line. A key prefix may itself contain separators, so the end is searched after
// the pattern's "*=": it is the first semicolon, or else the last comma or blank before the next "*=".
func cutPattern(line string) (first, rest string) {
	prefix, after, _ := strings.Cut(line, "*=")
	between, _, more := strings.Cut(after, "*=")
	at := strings.IndexByte(between, ';')
	if at < 0 && more {
		at = strings.LastIndexAny(between, ", \t")
	}
	if at < 0 {
		return line, ""
	}
	return prefix + "*=" + after[:at], after[at+1:]
}
