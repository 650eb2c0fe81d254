package daemon

import (
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/typed"
)

// Docker's --env-file and systemd pass on a single quote or a ~, where a shell would complain of it or expand it.
// Such a value is refused if sessions would be lost without a sign. Otherwise the node warns, and starts.

const (
	errOpenQuote discreetError = "the path begins with a quote, and no such folder exists: a closing quote is probably missing"
	errNoHome    discreetError = "the path begins with ~, but the home folder is not known: want the full path"
)

const tilde = "~"

// fromHome reports whether a path begins with the ~ that means the home folder.
func fromHome(path string) bool {
	rest, found := strings.CutPrefix(path, tilde)
	return found && (rest == "" || os.IsPathSeparator(rest[0]))
}

// expandHome replaces a leading ~ with the home folder. It keeps the path if a folder ~ exists, which may have the node's data.
func expandHome(path string) (string, error) {
	if !fromHome(path) || isFolder(tilde) {
		return path, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return path, errNoHome
	}
	return home + strings.TrimPrefix(path, tilde), nil
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// folderName takes the name of a folder that the node may create.
func folderName(to *string) func(string) error {
	return func(v string) error {
		if err := fileName(to)(v); err != nil {
			return err
		}
		if typed.OpensQuote(*to) && !isFolder(*to) {
			return errOpenQuote
		}
		return nil
	}
}

// noteLoneQuote remembers a setting for warnOfSlips, if a quote at one end of its values has no partner.
func (c *config) noteLoneQuote(setting string, values ...string) {
	if slices.ContainsFunc(values, typed.HasLoneQuote) {
		c.loneQuotes = append(c.loneQuotes, setting)
	}
}

// warnOfSlips logs the settings that probably do not do what was meant. It never logs a value.
func (c config) warnOfSlips(log *slog.Logger) {
	warn := func(text, setting string) { log.Warn(c.program.says(text), "setting", setting) }
	for _, setting := range c.loneQuotes {
		warn("a value has a quote at only one end, which may be taken as a part of it", setting)
	}
	if fromHome(c.DataDir) {
		warn("a folder named ~ exists in the working directory, so it is used and not the home folder", "-data-dir")
	}
	if c.DataDir != "" {
		return
	}
	const noFolder = "a setting has no effect without -data-dir, and a stop of all nodes loses the entries"
	if c.DataTrust > 0 {
		warn(noFolder, "-data-trust")
	}
	if c.DataOverride != "" {
		warn(noFolder, "-data-override")
	}
}
