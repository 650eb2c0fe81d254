// Package settings reads flags and environment variables as people write them, for the programs
// and for cluster.ConfigFromEnv.
//
//   - values.go and paths.go parse values, and secrets.go reads secrets.
//   - typos.go warns of settings that are probably mistyped, and lines.go refuses those that lack a closing quote.
package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/config/typed"
)

const (
	// Prefix begins the name of every variable.
	Prefix = "PEERCACHE_"
	// PatternFlag is the only flag whose value may have any character.
	PatternFlag = "redis-cache"
)

// OfNode returns the options that set the fields of a *cluster.Config. Package cluster assigns it once,
// when it is initialized, so that its table of options stays out of its API.
var OfNode func(config any) []Option

// Option is a flag that is also an environment variable.
type Option struct {
	Flag, Default, Help string
	Set                 func(value string) error // parses and stores a value; its error says which values are allowed
}

// New returns an Option with these fields.
func New(flag, defaultValue, help string, set func(string) error) Option {
	return Option{flag, defaultValue, help, set}
}

// Variable returns the name of the option's variable.
func (o Option) Variable() string {
	return Prefix + strings.ToUpper(strings.ReplaceAll(o.Flag, "-", "_"))
}

// Lookup returns the value of the option's variable, and whether it is set. A blank value counts as unset if the option
// has a default.
func (o Option) Lookup(env func(string) string) (value string, isSet bool) {
	value = env(o.Variable())
	return value, value != "" && (typed.Trim(value) != "" || o.Default == "")
}

// Take parses and stores an option's value. from is the name of the flag or variable, for errors. There are several values
// only if a flag was repeated.
func (o Option) Take(from string, values ...string) error {
	err := o.Set(strings.Join(values, "\n"))
	if errors.As(err, new(DiscreetError)) {
		return fmt.Errorf("%s: %w", from, err)
	}
	var shown []string
	for _, value := range values {
		if err := CheckLines(o.Flag, value); err != nil {
			return fmt.Errorf("%s: %w", from, err)
		}
		if err != nil && o.Flag == PatternFlag && hasLaterLines(value) { // err would quote the later lines, which may contain a secret
			return fmt.Errorf("%s: %w", from, errLaterPattern)
		}
		if err != nil && o.Flag == PatternFlag && strings.Contains(value, "://") && WithoutPassword(value) != value {
			return fmt.Errorf("%s: want PREFIX*=CACHE, and no URL", from)
		}
		shown = append(shown, FirstLine(value))
	}
	if err == nil {
		return nil
	}
	if slices.ContainsFunc(shown, TrailingComment.MatchString) {
		err = fmt.Errorf("%w; a comment needs a line of its own", err)
	}
	return fmt.Errorf("%s %q: %w", from, strings.Join(shown, ";"), err)
}

// DiscreetError is the error of a value that must not be printed, because it may be a password or a key.
type DiscreetError string

func (e DiscreetError) Error() string { return string(e) }
