package daemon

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/config/settings"
	"github.com/peercache/peercache/internal/config/typed"
)

const httpVariable = "PEERCACHE_HTTP"

// installation tells the commands status and health where to look for a node if the user gives no address.
type installation struct {
	usual    string // the default of -http
	settings string // the path of the Debian package's environment file, which only root can read
	shipped  string // the default HTTP address in that file, used if the file cannot be read
}

var debian = installation{usual: defaultHTTP, settings: "/etc/default/peercache", shipped: "127.0.0.1:7948"}

// variables returns the environment for the commands status and health. It adds the address and token of the Debian
// package's node if that package is installed, the user has given no address, and no node is at the default one.
func (in installation) variables(ctx context.Context, args []string, env func(string) string) func(string) string {
	if typed.Trim(env(httpVariable)) != "" || slices.ContainsFunc(withHTTPFlag(args), isHTTPFlag) {
		return env
	}
	text, err := settings.ReadSmall(in.settings)
	if errors.Is(err, fs.ErrNotExist) || isNode(ctx, in.usual) {
		return env
	}
	assigned := assignments(string(text))
	if err != nil {
		assigned[httpVariable] = in.shipped
	}
	inherited := []string{httpVariable}
	if env(tokenVariable) == "" && env(tokenVariable+"_FILE") == "" {
		inherited = append(inherited, tokenVariable, tokenVariable+"_FILE")
	}
	return func(name string) string {
		if slices.Contains(inherited, name) {
			return cmp.Or(assigned[name], env(name))
		}
		return env(name)
	}
}

func isHTTPFlag(arg string) bool {
	name, _, _ := strings.Cut(arg, "=")
	return name == "-http" || name == "--http"
}

// assignments returns the lines NAME=VALUE of a file of variables. The last line with a name wins.
func assignments(text string) map[string]string {
	all := make(map[string]string)
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(line, "="); ok {
			all[typed.Trim(name)] = typed.Trim(value)
		}
	}
	return all
}

// isNode reports whether a peercache node answers at an HTTP address. Another application often uses the default port.
func isNode(ctx context.Context, at string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	err := checkHealth(ctx, at)
	return err == nil || errors.Is(err, errNotReady)
}
