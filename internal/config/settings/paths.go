package settings

import (
	"os"
	"strings"

	"github.com/peercache/peercache/internal/config/typed"
)

// Docker's --env-file and systemd pass on a single quote or a ~, where a shell would complain of it or expand it.
// Such a value is refused if sessions would be lost without a sign. Otherwise the node warns, and starts.

const (
	errOpenQuote DiscreetError = "the path begins with a quote, and no such folder exists: a closing quote is probably missing"
	errNoHome    DiscreetError = "the path begins with ~, but the home folder is not known: want the full path"
)

const tilde = "~"

// FromHome reports whether a path begins with the ~ that means the home folder.
func FromHome(path string) bool {
	rest, found := strings.CutPrefix(path, tilde)
	return found && (rest == "" || os.IsPathSeparator(rest[0]))
}

// ExpandHome replaces a leading ~ with the home folder. It keeps the path if a folder ~ exists, which may have the node's data.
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

// DirName takes the name of a folder that the node may create.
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

// FileName takes the name of a file. It keeps blanks and quotes if that file exists. A leading ~ is the home folder.
func FileName(to *string) func(string) error {
	return func(v string) (err error) {
		if _, err := os.Stat(v); err != nil {
			v = typed.Trim(v)
		}
		*to, err = ExpandHome(v)
		return err
	}
}
