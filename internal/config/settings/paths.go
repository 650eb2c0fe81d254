package settings

import (
	"os"
	"strings"

	"github.com/peercache/peercache/internal/config/typed"
)

// Docker's --env-file and systemd pass on an unmatched quote or a ~, where a shell would complain or expand it. Such a
// value is refused if it would lose sessions silently. Otherwise the node warns, and starts.

const (
	errOpenQuote DiscreetError = "the path begins with a quote, and no such folder exists: a closing quote is probably missing"
	errNoHome    DiscreetError = "the path begins with ~, but the home folder is not known: want the full path"
)

const tilde = "~"

// FromHome reports whether a path begins with the ~ that means the home directory.
func FromHome(path string) bool {
	rest, found := strings.CutPrefix(path, tilde)
	return found && (rest == "" || os.IsPathSeparator(rest[0]))
}

// ExpandHome replaces a leading ~ with the home directory. It keeps the path if a directory named ~ exists, because the
// node's data may be there.
func ExpandHome(path string) (string, error) {
	if !FromHome(path) || isDir(tilde) {
		return path, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return path, errNoHome
	}
	return home + strings.TrimPrefix(path, tilde), nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// DirName returns an Option.Set for the path of a directory that the node may create. It refuses an unclosed quote,
// unless that directory exists.
func DirName(to *string) func(string) error {
	return func(v string) error {
		if err := FileName(to)(v); err != nil {
			return err
		}
		if typed.OpensQuote(*to) && !isDir(*to) {
			return errOpenQuote
		}
		return nil
	}
}

// FileName returns an Option.Set for the path of a file. It trims blanks and quotes, unless a file has exactly that name,
// and expands a leading ~.
func FileName(to *string) func(string) error {
	return func(v string) (err error) {
		if _, err := os.Stat(v); err != nil {
			v = typed.Trim(v)
		}
		*to, err = ExpandHome(v)
		return err
	}
}
