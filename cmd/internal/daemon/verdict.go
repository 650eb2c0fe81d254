package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/config/settings"
)

// The exit statuses of a monitoring plugin, as Nagios, Icinga and others read them.
const (
	pluginOK = iota
	pluginWarning
	pluginCritical
	pluginUnknown
)

var pluginWords = [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}

func pluginStatus(level health.Level) int {
	switch level {
	case health.Green, health.Busy:
		return pluginOK
	case health.Amber:
		return pluginWarning
	case health.Red:
		return pluginCritical
	}
	return pluginUnknown
}

func readVerdict(ctx context.Context, at, token string) (v health.Verdict, err error) {
	text, err := readStatus(ctx, at, "/verdict", token)
	if err != nil {
		return v, err
	}
	if json.Unmarshal([]byte(text), &v) != nil || v.Level == "" {
		return health.Verdict{}, fmt.Errorf("the answer of %s is no verdict", settings.WithoutPassword(at))
	}
	return v, nil
}

// verdictJSON returns a line with the verdict, or with the reason why there is none.
func verdictJSON(v health.Verdict, err error) string {
	line := struct {
		health.Verdict
		Error string `json:"error,omitempty"`
	}{Verdict: v}
	if err != nil {
		line.Verdict = health.Verdict{Level: health.Unknown, Conditions: []health.Condition{}, Earlier: []health.Condition{}}
		line.Error = err.Error()
	}
	encoded, _ := json.Marshal(line) // cannot fail for these types
	return string(encoded) + "\n"
}

// printCheck prints a verdict as a monitoring plugin does, with a summary in the first line. It returns the exit status.
func printCheck(stdout io.Writer, v health.Verdict, err error, asJSON bool) int {
	status := pluginStatus(v.Level)
	if errors.Is(err, errNoAnswer) && !errors.Is(err, context.Canceled) {
		status = pluginCritical
	}
	if asJSON {
		fmt.Fprint(stdout, tame(verdictJSON(v, err)))
		return status
	}
	summary := "No trouble"
	if err != nil {
		summary = err.Error()
	} else if len(v.Conditions) > 0 {
		summary = v.Conditions[0].Title
	} else if len(v.Earlier) > 0 {
		summary = "No trouble now. Earlier: " + v.Earlier[0].Title
	}
	text := fmt.Sprintf("PEERCACHE %s - %s\n", pluginWords[status], summary)
	for _, c := range v.Conditions {
		text += fmt.Sprintf("%s %s: %s. %s What to do: %s\n", c.Level, c.Name, c.Title, c.Evidence, c.Next)
	}
	fmt.Fprint(stdout, strings.ReplaceAll(tame(text), "|", "/")) // in plugin output, "|" would begin performance data
	return status
}
