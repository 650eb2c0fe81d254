package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/config/settings"
)

// release is set by the linker in a release build, with -X and this package's path followed by ".release=v1.2.3".
var release string

// version names the release. Otherwise the go command may know the version from a tag or a commit.
func version() string {
	if release != "" {
		return "v" + strings.TrimPrefix(release, "v")
	}
	var built string
	if info, ok := debug.ReadBuildInfo(); ok { // false if it was built without modules
		built = info.Main.Version
	}
	return cmp.Or(built, "(devel)")
}

func (prog Program) printVersion(w io.Writer) { fmt.Fprintln(w, prog, version(), runtime.Version()) }

// commandNames returns the commands that have a help text of their own.
func (prog Program) commandNames() []string {
	names := []string{"status", "health"}
	for _, c := range commands {
		if prog == Peercache {
			names = append(names, c.name)
		}
	}
	return names
}

// asFlags turns the commands help and version into the flags that do the same.
func (prog Program) asFlags(args []string) []string {
	switch {
	case len(args) == 0:
	case args[0] == "version", args[0] == "-v":
		return []string{"-version"}
	case args[0] == "help" && len(args) > 1 && slices.Contains(prog.commandNames(), args[1]):
		return []string{args[1], "-h"}
	case args[0] == "help":
		return []string{"-h"}
	}
	return args
}

// strayArgument returns the error for an argument that is no flag. peercache does not repeat the argument,
// because it may be a password, or a URL with one.
func (prog Program) strayArgument(arg string, position int) error {
	switch best, edits := settings.Nearest(arg, append(prog.commandNames(), "help", "version")); {
	case edits == 0:
		return fmt.Errorf("the command comes before its flags: %s %s -h lists them", prog, arg)
	case prog != Peercache:
		return fmt.Errorf("argument %q is not a flag: -h lists the flags", settings.FirstLine(arg))
	case strings.HasSuffix(arg, ".conf"):
		return errors.New("there is no configuration file: give flags or variables, which -h lists")
	case arg == "redis-server" || arg == "valkey-server": // left in a container's command
		return fmt.Errorf("leave out %s, and replace its flags by those that -h lists", arg)
	case position == 1 && edits <= settings.MaxTypo:
		return fmt.Errorf("the command is unknown: the nearest command is %s, and -h lists all", best)
	}
	return fmt.Errorf("argument %d is not a flag: -h lists the flags", position)
}

// redisFlags say what takes the place of redis-server's usual flags. They are not taken as they are,
// because few mean quite the same here.
var redisFlags = map[string]string{
	"requirepass user aclfile masterauth": "use -" + passwordFlag + " or " + passwordVariable + ", since other users can see a command line",
	"maxmemory":                           "use -memory",
	"maxmemory-policy maxmemory-samples":  "a full node always evicts what is read least; reserve= in -" + settings.PatternFlag + " keeps memory for some keys",
	"port p":                              "use -redis PORT, or -redis HOST:PORT",
	"unixsocket unixsocketperm":           "use -redis unix:PATH, which the node's user and group can open",
	"protected-mode":                      "any -redis but loopback or a Unix socket needs -" + passwordFlag + " or " + passwordVariable,
	"tls-port tls-cert-file tls-key-file tls-ca-cert-file tls-auth-clients": "use -redis with -" + certFlag + " and -" + keyFlag + "; clients need no certificate",
	"save appendonly appendfsync appendfilename dir dbfilename":             "nothing is written while the node serves; -data-dir keeps the entries over an orderly stop",
	"replicaof slaveof cluster-enabled cluster-config-file sentinel":        "all nodes are equal: use -join, and -backups for the number of copies",
	"loglevel":                     "use -log-level",
	"logfile syslog-enabled":       "the log goes to standard error",
	"daemonize supervised pidfile": "the node stays in the foreground, and tells systemd by itself when it is ready",
	"maxclients":                   "the limit is 16,384 connections, or lower if the process may have fewer open files",
	"databases":                    "there are always 16 databases",
	"timeout tcp-keepalive":        "an idle client may stay for ever",
}

// unknownFlag returns the error for what package flag has refused.
func (prog Program) unknownFlag(err error, options []settings.Option) error {
	name, unknown := strings.CutPrefix(err.Error(), undefinedFlag)
	if unknown && name == settings.Removed.Flag {
		return fmt.Errorf("-%s %s", name, settings.Removed.Help)
	}
	for names, hint := range redisFlags {
		if unknown && prog == Peercache && slices.Contains(strings.Fields(names), name) {
			return fmt.Errorf("-%s is a flag of Redis: %s; -h lists the flags", name, hint)
		}
	}
	return fmt.Errorf("%s: %s-h lists the flags", settings.FirstLine(err.Error()), flagHint(err, options))
}

// undefinedFlag begins an error of package flag.
const undefinedFlag = "flag provided but not defined: -"

// flagHint names the flag that was probably meant, if an error of package flag is about an unknown one.
func flagHint(err error, options []settings.Option) string {
	name, unknown := strings.CutPrefix(err.Error(), undefinedFlag)
	var known []string
	for _, o := range options {
		known = append(known, o.Flag)
	}
	if best, edits := settings.Nearest(strings.ToLower(name), known); unknown && edits <= settings.MaxTypo {
		return "the nearest is -" + best + ", and "
	}
	return ""
}
