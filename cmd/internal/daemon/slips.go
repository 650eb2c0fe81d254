package daemon

import (
	"log/slog"
	"slices"

	"github.com/peercache/peercache/internal/config/settings"
	"github.com/peercache/peercache/internal/config/typed"
)

// noteLoneQuote remembers a setting for warnOfSlips, if a quote at one end of its values has no partner.
func (c *config) noteLoneQuote(setting string, values ...string) {
	if slices.ContainsFunc(values, typed.HasLoneQuote) {
		c.loneQuotes = append(c.loneQuotes, setting)
	}
}

// warnOfSlips logs the settings that probably do not do what was meant. It never logs a value.
func (c config) warnOfSlips(log *slog.Logger) {
	settings.WarnOfName(c.program.warner(log), "-name", c.Name)
	settings.WarnOfName(c.program.warner(log), "-cluster", c.Cluster)
	warn := func(text, setting string) { log.Warn(c.program.says(text), "setting", setting) }
	for _, setting := range c.loneQuotes {
		warn(settings.QuoteWarning, setting)
	}
	if settings.FromHome(c.DataDir) {
		warn("a folder named ~ exists in the working directory, so it is used and not the home folder", "-data-dir")
	}
	if c.DataDir == "" && c.DataOverride != "" {
		warn("a setting has no effect without -data-dir, and a stop of all nodes loses the entries", "-data-override")
	}
}

// warnOfVariables logs the variables that seem meant for this program, and that it does not read.
func (prog Program) warnOfVariables(log *slog.Logger, environ []string, env func(string) string) {
	settings.WarnOfVariables(prog.warner(log), environ, env, prog.options(), prog.secretVariables()...)
}

func (prog Program) warner(log *slog.Logger) settings.Warner {
	return func(message string, attributes ...any) { log.Warn(prog.says(message), attributes...) }
}
