package daemon

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/config/settings"
)

// config has the values of the flags and environment variables.
type config struct {
	cluster.Config
	http               string // host:port; empty for none
	tokenFile, token   string // the token that HTTP clients must send; the file takes precedence
	secretFile, secret string // at most one is set; each lists the current secret, then old ones
	leaveTimeout       time.Duration
	sampler            bool   // whether the dashboard samples for stale reads
	showKeys           string // the caches whose hot keys the dashboard shows in full, separated by commas
	logLevel           slog.Level
	logJSON            bool
	program            Program
	redis              redisConfig
	leaveWithStdin     bool
	loneQuotes         []string // the flags and variables that have a quote at only one end
}

// memoryPerValue is the least ratio of -memory to a raised -max-value. Writes that wait for their backups may use only
// an eighth of -memory, and the largest value must fit into that.
const memoryPerValue = 8

// errVersion means that the flag -version was given, as flag.ErrHelp does for -h.
var errVersion = errors.New("version")

// parseConfig reads the flags. For a flag that is not given it reads the environment
// variable, unless that is empty.
func (prog Program) parseConfig(args []string, env func(string) string) (config, error) {
	fs := flag.NewFlagSet(prog.String(), flag.ContinueOnError)
	fs.SetOutput(io.Discard) // the caller prints errors, in one line
	c := config{program: prog}
	options := c.options()
	given := make(map[string][]string)
	for _, o := range options {
		fs.Func(o.Flag, o.Help, func(v string) error {
			if o.Flag != settings.PatternFlag { // only this flag accumulates; for any other, the last value wins
				delete(given, o.Flag)
			}
			given[o.Flag] = append(given[o.Flag], v)
			return nil
		})
	}
	version := fs.Bool("version", false, "")
	switch err := fs.Parse(prog.withValues(args)); {
	case errors.Is(err, flag.ErrHelp):
		return config{}, err
	case err != nil:
		return config{}, fmt.Errorf("%s: -h lists the flags", settings.FirstLine(err.Error()))
	case fs.NArg() > 0: // the stray argument may be a password, so the error does not quote it
		return config{}, fmt.Errorf("argument %d is not a flag: -h lists the flags, and the commands that may come before them", len(args)-fs.NArg()+1)
	case *version:
		return config{}, errVersion
	}
	for _, o := range options {
		values, from := []string{o.Default}, "-"+o.Flag
		if given[o.Flag] != nil {
			values = given[o.Flag]
		} else if v, isSet := o.Lookup(env); isSet {
			values, from = []string{v}, o.Variable()
		}
		if err := o.Take(from, values...); err != nil {
			return config{}, err
		}
		c.noteLoneQuote(from, values...)
	}
	for _, name := range prog.secretVariables() {
		c.noteLoneQuote(name, env(name))
	}
	if err := settings.CheckSecretVariables(env, prog.secretVariables()...); err != nil {
		return config{}, err
	}
	if prog == Peercache {
		if err := c.redis.complete(env, given[passwordFlag] != nil); err != nil {
			return config{}, err
		}
	}
	if c.MaxValue > cluster.DefaultMaxValue && !c.Client && c.Memory < memoryPerValue*int64(c.MaxValue) {
		return config{}, fmt.Errorf("-max-value is too large for -memory: want at least %d times as much memory", memoryPerValue)
	}
	if c.Client && len(c.Join) == 0 {
		return config{}, errors.New("-client needs -join, because a client never starts a cluster of its own")
	}
	c.token = env(tokenVariable)
	if given[settings.SecretFlag] != nil {
		return c, nil
	}
	var err error
	c.secret, err = settings.SecretText(env, c.secretFile)
	return c, err
}

func (c config) logger(w io.Writer) *slog.Logger {
	o := &slog.HandlerOptions{Level: c.logLevel}
	var h slog.Handler = slog.NewTextHandler(w, o)
	if c.logJSON {
		h = slog.NewJSONHandler(w, o)
	}
	if c.Name != "" {
		return slog.New(h).With("node", c.Name)
	}
	return slog.New(h)
}
