package daemon

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/peercache/peercache/internal/config/settings"
	"github.com/peercache/peercache/internal/config/typed"
)

const clientFlag = "client"

var formats = map[string]bool{"json": true, "text": false, "logfmt": false, "plain": false, "console": false}

// options returns the flags, which set the fields of c.
func (c *config) options() []settings.Option {
	options := append(settings.OfNode(&c.Config),
		settings.New("http", defaultHTTP, "host:port for HTTP, or a port on loopback; any address but loopback needs a token", httpAddr(&c.http)),
		settings.New(tokenFlag, "", "file with the token that HTTP clients must send, made with: openssl rand -base64 32 (or set "+tokenVariable+" to the token)", settings.FileName(&c.tokenFile)),
		settings.New(settings.SecretFlag, "", "file with the secret that all nodes share, made with: openssl rand -base64 32; the lines below are old secrets that still work; read again when it changes (or set "+settings.SecretVariable+" to the secret)", settings.FileName(&c.secretFile)),
		settings.New("leave-timeout", "10s", "how long the node may take to hand its entries over and leave, of which it uses 30s at most; a save into -data-dir may take longer", settings.Duration(&c.leaveTimeout, time.Millisecond, time.Hour)),
		settings.New("sampler", "off", "on or off: look for stale reads all the time, see the web page at /", settings.Switch(&c.sampler)),
		settings.New("show-keys", "", "caches whose hot keys the web page and status show in full, separated by commas; never name a cache of sessions", settings.Text(&c.showKeys)),
		settings.New("log-level", "info", "debug, info, warn or error", level(&c.logLevel)),
		settings.New("log-format", "text", "text or json", settings.OneOf(&c.logJSON, formats, "text or json")),
	)
	if c.program == Peercache {
		return c.withSidecarOptions(options)
	}
	return options
}

func (prog Program) printUsage(w io.Writer) {
	fmt.Fprint(w, programs[prog].summary, "\n\n",
		"Each flag is also an environment variable; the flag wins.\n\n")
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, o := range prog.options() {
		printHelp(tw, o, o.Variable())
	}
	fmt.Fprint(tw, "  -version\t\tprint the version and end\n")
	_ = tw.Flush() // nothing to do if the terminal is gone
	if prog == Peercache {
		fmt.Fprint(w, "\nThese commands work on the caches of a running cluster, and then end. Each has its own -h.\n\n")
		for _, c := range commands {
			fmt.Fprintf(w, "  %s %s\n", prog, strings.TrimSpace(c.name+" "+c.form))
		}
	}
	fmt.Fprintf(w, `
These commands ask the node at -http, where a web page shows the cluster.

  %[1]s status    prints that page as text
  %[1]s health    fails unless the node is ready

After SIGTERM or SIGINT the node leaves the cluster and ends. A further SIGINT (Ctrl-C) ends it at once.
A further SIGTERM is ignored, and so is SIGHUP.
`, prog)
}

func printHelp(tw *tabwriter.Writer, o settings.Option, variable string) {
	help := o.Help
	if o.Default != "" {
		help += " (default " + o.Default + ")"
	}
	fmt.Fprintf(tw, "  -%s\t%s\t%s\n", o.Flag, variable, help)
}

func level(to *slog.Level) func(string) error {
	return func(v string) error {
		name := settings.Word(v)
		if same, ok := map[string]string{"trace": "debug", "information": "info", "warning": "warn", "err": "error"}[name]; ok {
			name = same
		}
		if to.UnmarshalText([]byte(name)) != nil {
			return errors.New("unknown name: want debug, info, warn or error")
		}
		return nil
	}
}

// httpAddr returns a parser for host:port or a bare port. It also accepts the form http://host:port/.
func httpAddr(to *string) func(string) error {
	return func(v string) error {
		return settings.Addr(to, settings.Loopback)(strings.TrimSuffix(strings.TrimPrefix(typed.Trim(v), "http://"), "/"))
	}
}
