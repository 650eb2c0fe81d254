package daemon

import (
	"cmp"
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

// flagError returns the error for what package flag has refused.
func flagError(err error) error {
	if err.Error() == "flag provided but not defined: -"+settings.Removed.Flag {
		return fmt.Errorf("-%s %s", settings.Removed.Flag, settings.Removed.Help)
	}
	return fmt.Errorf("%s: -h lists the flags", settings.FirstLine(err.Error()))
}
