package daemon

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/peercache/peercache/internal/config/settings"
	"github.com/peercache/peercache/internal/config/typed"
)

const (
	defaultHTTP   = "127.0.0.1:8080"
	statusTimeout = 5 * time.Second
	maxStatus     = 1 << 20 // the largest answer that is read from a node, in bytes
)

// nodeFlagSet has the flags of a command that asks one node over HTTP.
type nodeFlagSet struct {
	*flag.FlagSet
	about string
	help  io.Writer
	at    string // the node's host:port or URL
}

func (prog Program) nodeFlags(command, about string, help io.Writer) *nodeFlagSet {
	fs := &nodeFlagSet{FlagSet: flag.NewFlagSet(prog.String()+" "+command, flag.ContinueOnError), about: about, help: help}
	fs.SetOutput(io.Discard)
	fs.StringVar(&fs.at, "http", defaultHTTP, "host:port of the node, or a URL; also "+settings.Option{Flag: "http"}.Variable())
	return fs
}

// parse reads the flags. For one that is not given, it reads the variable of the node's flag with that
// name. It returns false and the exit status if the command must end.
func (fs *nodeFlagSet) parse(args []string, env func(string) string, stderr io.Writer) (status int, ok bool) {
	for _, o := range DemoNode.options() {
		if f, value := fs.Lookup(o.Flag), env(o.Variable()); f != nil && typed.Trim(value) != "" {
			_ = f.Value.Set(value) // these flags take any text
		}
	}
	switch err := fs.Parse(withHTTPFlag(args)); {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprintf(fs.help, "%s [flags] [URL]\n\n%s\n\n", fs.Name(), fs.about)
		fs.SetOutput(fs.help)
		fs.PrintDefaults()
		return exitOK, false
	case err != nil:
		fs.fail(stderr, fmt.Errorf("%s: -h lists the flags", settings.FirstLine(err.Error())))
		return exitUsage, false
	case fs.NArg() > 0:
		fs.fail(stderr, fmt.Errorf("argument %q is not a flag: -h lists the flags", settings.FirstLine(fs.Arg(0))))
		return exitUsage, false
	case settings.IsOff(fs.at) && settings.Word(fs.at) != "0":
		return fs.fail(stderr, errors.New("-http is off, so the node cannot be asked: give the node an address, such as "+defaultHTTP)), false
	}
	if err := fs.checkValues(); err != nil {
		return fs.fail(stderr, err), false
	}
	if httpAddr(&fs.at)(fs.at) == nil {
		fs.at = reachable(fs.at)
	}
	return exitOK, true
}

// withHTTPFlag inserts -http before a bare argument that is a URL, an address or a port, unless that flag is given. It
// leaves a plain word alone, which is more likely a flag without its dash.
func withHTTPFlag(args []string) []string {
	for i, arg := range args {
		belongsToFlag := strings.HasPrefix(arg, "-") || i > 0 && strings.TrimLeft(args[i-1], "-") == tokenFlag
		_, notPort := strconv.ParseUint(arg, 10, 16)
		isAddress := notPort == nil || strings.ContainsAny(arg, ":./")
		if isAddress && !belongsToFlag && !slices.ContainsFunc(args, isHTTPFlag) {
			return slices.Concat(args[:i], []string{"-http"}, args[i:])
		}
	}
	return args
}

// checkValues returns an error if a value has swallowed further lines of an environment file. Those may contain secrets,
// which later error messages would show.
func (fs *nodeFlagSet) checkValues() (all error) {
	fs.VisitAll(func(f *flag.Flag) {
		if err := settings.CheckLines(f.Name, f.Value.String()); err != nil {
			all = errors.Join(all, fmt.Errorf("-%s or %s: %w", f.Name, settings.Option{Flag: f.Name}.Variable(), err))
		}
	})
	return all
}

func (fs *nodeFlagSet) fail(stderr io.Writer, err error) int {
	fmt.Fprintf(stderr, "%s: %s\n", fs.Name(), tame(err.Error()))
	return exitFailed
}

// reachable returns the address at which this host can dial a listener. It replaces a wildcard host with loopback.
func reachable(addr string) string {
	if host, port, _ := net.SplitHostPort(addr); host == "" || net.ParseIP(host).IsUnspecified() {
		return net.JoinHostPort(settings.Loopback, port) // a listener at [::] takes IPv4 too
	}
	return addr
}

// errNoAnswer says that the node is down, hangs or cannot be reached.
var errNoAnswer = errors.New("does not answer")

// isWebURL reports whether a server could answer at u.
func isWebURL(u *url.URL) bool {
	_, badPort := strconv.ParseUint(cmp.Or(u.Port(), "80"), 10, 16)
	return badPort == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
}

// fetch sends a GET request for path to the node at an address or a URL. Its errors never show the URL's password.
func fetch(ctx context.Context, client *http.Client, at, path, token string) (code int, body []byte, err error) {
	shown := settings.WithoutPassword(at)
	if at = typed.Trim(at); !strings.Contains(at, "://") {
		at = "http://" + at
	}
	if end := strings.IndexAny(at, "?#"); end >= 0 { // a query or a fragment would swallow the path
		at = at[:end]
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(at, "/")+path, nil)
	if err != nil || !isWebURL(req.URL) { // err is dropped, because it quotes the URL with its password
		return 0, nil, fmt.Errorf("-http %q: want host:port, or a URL with http or https whose password is percent-encoded", shown)
	}
	req.Close = true
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := client.Do(req)
	if err != nil {
		return 0, nil, fmt.Errorf("%s %w: %w", shown, errNoAnswer, errors.Unwrap(err)) // unwrapped, because the *url.Error quotes the URL
	}
	defer res.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(res.Body, maxStatus+1)); len(body) > maxStatus {
		return 0, nil, fmt.Errorf("the answer of %s is over the limit of %d bytes", shown, maxStatus)
	} else if err != nil {
		return 0, nil, fmt.Errorf("%s %w: %w", shown, errNoAnswer, err)
	}
	return res.StatusCode, body, nil
}

// tame replaces all unprintable characters but newlines, so that a text cannot control the terminal. Many messages include
// names that other nodes have chosen.
func tame(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || unicode.IsPrint(r) {
			return r
		}
		return '·'
	}, text)
}
