package daemon

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/typed"
)

const clientFlag = "client"

// option is a flag that is also an environment variable.
type option struct {
	flag, defaultValue, help string
	set                      func(value string) error // its error says which values are allowed
}

func (o option) variable() string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(o.flag, "-", "_"))
}

// options returns the flags, which set the fields of c.
func (c *config) options() []option {
	options := []option{
		{"name", "", "name of the node, the same after a restart (default: host name and a random suffix)", label(&c.Name, typed.Blank)},
		{"cluster", "", "name of the cluster; nodes with different names never join each other", label(&c.Cluster, unprintable)},
		{"bind", "127.0.0.1:7946", "host:port for gossip, TCP and UDP; port 0 means any free port", c.setBind},
		{"peer", "", "host:port for requests of other nodes (default: the host of -bind and the next free port)", unlessEmpty(c.setPeer)},
		{"advertise", "", "ip, ip:gossipPort or ip:gossipPort,peerPort at which other nodes reach this one (default: the host of -bind, or the address that reaches -join)", noPassword(text(&c.Advertise))},
		{"http", defaultHTTP, "host:port for HTTP, or a port on loopback; any address but loopback needs a token", httpAddr(&c.http)},
		{tokenFlag, "", "file with the token that HTTP clients must send, made with: openssl rand -base64 32 (or set " + tokenVariable + " to the token)", fileName(&c.tokenFile)},
		{"join", "", "members to join: host or host:port, separated by commas; a host may be a DNS name, and dnssrv+NAME looks up SRV records", noPassword(list(&c.Join))},
		{clientFlag, "off", "on or off: be a client of the members in -join, which holds no entries and opens no port for the cluster", oneOf(&c.Client, switches, "on or off")},
		{secretFlag, "", "file with the secret that all nodes share, made with: openssl rand -base64 32; the lines below are old secrets that still work; read again when it changes (or set " + secretVariable + " to the secret)", fileName(&c.secretFile)},
		{"backups", strconv.Itoa(cluster.DefaultBackups), fmt.Sprintf("copies of each entry on other nodes, which also answer reads; up to %d, the same on all nodes", cluster.MaxBackups), number(&c.Backups, 0, cluster.MaxBackups)},
		{"zone", "", "what may fail together with this node, such as its availability zone or its machine; backups go to other zones; of a list with commas, the first that is not empty", firstOf(&c.Zone)},
		{"memory", "256MiB", "memory for keys, values and their overhead; 512MiB, 512Mi and 512m are the same, and MB is 1000 kB", size(&c.Memory)},
		{"max-value", "", "the longest value, up to 16MiB; the lowest of all nodes counts, and a node with a lower one than all others cannot join (default: 1MiB, and for a client that of the members)", unlessEmpty(valueSize(&c.MaxValue))},
		{"near-ttl", "", "how long the node keeps copies of other nodes' entries; 0 for none (default: until they change, and 5s if they often do)", unlessEmpty(durationOrNone(&c.NearTTL, cluster.MaxNearTTL))},
		{"failover", "", "how long writes wait while a member hangs, from 1s to 15s; the largest of all nodes counts (default: 2.5s, and 5s with over 16 members)", unlessEmpty(duration(&c.Failover, cluster.MinFailover, cluster.MaxFailover))},
		{"patience", "", "how long a node that hears less than half of the members waits before it goes on alone; off for no wait (default: 15s)", unlessEmpty(durationOrNone(&c.Patience, cluster.MaxPatience))},
		{"fence", "0", "quorum: how many members, with this one, a node must reach to serve; more than half of all; 0 for no quorum", number(&c.Fence, 0, cluster.MaxFence)},
		{"min-members", "1", "how many members, with this one, /readyz needs to answer 200", number(&c.MinMembers, 1, cluster.MaxFence)},
		{"request-timeout", cluster.DefaultRequestTimeout.String(), "how long a call may take; the same on all nodes", duration(&c.RequestTimeout, time.Millisecond, time.Hour)},
		{"leave-timeout", "10s", "how long the node may take to hand its entries over and leave; a save into -data-dir may take longer", duration(&c.leaveTimeout, time.Millisecond, time.Hour)},
		{"data-dir", "", "folder of this node alone, in which it keeps its entries across an orderly stop of all nodes", folderName(&c.DataDir)},
		{"data-wait", "1m", "how long the node waits at its start for the nodes that stopped with it; then it serves without its saved entries, unless -data-trust allows them", duration(&c.DataWait, time.Millisecond, 24*time.Hour)},
		{"data-trust", "0", "for how long after a stop the nodes serve with their saved entries although a node that stopped with them is missing; 0 or off for never", duration(&c.DataTrust, 0, 365*24*time.Hour)},
		{"data-max-age", "24h", "how old saved entries may be", duration(&c.DataMaxAge, time.Second, 365*24*time.Hour)},
		{"data-override", "", "a saved file as the log names it: use it although nodes are missing, which may bring back what these have deleted", text(&c.DataOverride)},
		{"sampler", "off", "on or off: look for stale reads all the time, see the web page at /", oneOf(&c.sampler, switches, "on or off")},
		{"show-keys", "", "caches whose hot keys the web page and status show in full, separated by commas; never name a cache of sessions", text(&c.showKeys)},
		{"log-level", "info", "debug, info, warn or error", level(&c.logLevel)},
		{"log-format", "text", "text or json", oneOf(&c.logJSON, formats, "text or json")},
	}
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
		o.printHelp(tw, o.variable())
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

func (o option) printHelp(tw *tabwriter.Writer, variable string) {
	help := o.help
	if o.defaultValue != "" {
		help += " (default " + o.defaultValue + ")"
	}
	fmt.Fprintf(tw, "  -%s\t%s\t%s\n", o.flag, variable, help)
}
