package daemon

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/typed"
)

const (
	variablePrefix = "PEERCACHE_"
	maxTypo        = 2 // edits; two swapped letters are two
	// undefinedFlag begins an error of package flag.
	undefinedFlag = "flag provided but not defined: -"
)

var (
	// serviceVariable matches what Kubernetes and Docker set for a service that is called peercache,
	// peercache-peers or the like. They also set …_PORT, to a URL.
	serviceVariable = regexp.MustCompile(`_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?$`)
	// variableName finds a name. The rest may be a value, if a line of a file lacks its '='.
	variableName = regexp.MustCompile(`[\w.-]+`)
	unexpanded   = regexp.MustCompile(`\$[({A-Z]`)
)

// warnOfVariables logs the variables that seem meant for this program, and that it does not read. It
// takes only names from environ, and never logs a value.
func (prog Program) warnOfVariables(log *slog.Logger, environ []string, env func(string) string) {
	known := prog.secretVariables()
	for _, o := range prog.options() {
		known = append(known, o.variable())
	}
	for _, pair := range environ {
		name, _, _ := strings.Cut(pair, "=")
		value := env(name)
		prog.warnOfValue(log, name, value, slices.Contains(known, name))
		if value == "" || slices.Contains(known, name) || serviceVariable.MatchString(name) ||
			strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://") {
			continue
		}
		shown := variableName.FindString(name)
		upper := strings.NewReplacer("-", "_", ".", "_").Replace(strings.ToUpper(shown))
		switch best, edits := nearest(upper, known); {
		case shown != name && strings.HasPrefix(upper, variablePrefix):
			log.Warn(prog.says("a variable is ignored, because its name has blanks or other stray characters"), "variable", shown, "nearest", best)
		case edits <= maxTypo || strings.HasPrefix(upper, variablePrefix):
			log.Warn(prog.says("an unknown variable is ignored; -h lists the known ones"), "variable", shown, "nearest", best)
		}
	}
}

const commentWarning = "a value seems to have a comment behind it, which is taken as a part of it: a comment needs a line of its own"

// warnOfValue logs a variable that has taken in more of its file than was meant.
func (prog Program) warnOfValue(log *slog.Logger, name, value string, known bool) {
	_, later := cutLine(value)
	switch {
	case known && trailingComment.MatchString(value):
		log.Warn(prog.says(commentWarning), "setting", name)
	case otherSetting.MatchString(later):
		log.Warn(prog.says("a variable contains settings, which are ignored: a closing quote is probably missing"), "variable", variableName.FindString(name))
	}
}

// warnOfNames logs names that probably differ from what was meant. They stay as they are, because
// the other nodes may have them so too.
func (c config) warnOfNames(log *slog.Logger) {
	for _, f := range [][2]string{{"-name", c.Name}, {"-cluster", c.Cluster}} {
		if typed.Trim(f[1]) != f[1] {
			log.Warn(c.program.says("a name has quotes or spaces around it, and they are part of it"), "setting", f[0])
		} else if unexpanded.MatchString(f[1]) {
			log.Warn(c.program.says("a name has a variable that was not expanded"), "setting", f[0])
		}
	}
}

// flagHint names the flag that was probably meant, if an error of package flag is about an unknown one.
func flagHint(err error, options []option) string {
	name, unknown := strings.CutPrefix(err.Error(), undefinedFlag)
	var known []string
	for _, o := range options {
		known = append(known, o.flag)
	}
	if best, edits := nearest(strings.ToLower(name), known); unknown && edits <= maxTypo {
		return "the nearest is -" + best + ", and "
	}
	return ""
}

// nearest returns the known name with the least edit distance to a name, and that distance. If that is
// more than a typo, it prefers a name that is a part of the other, as MEMORY is of MAX_MEMORY.
func nearest(name string, known []string) (best string, edits int) {
	byDistance := func(a, b string) int { return distance(name, a) - distance(name, b) }
	best = slices.MinFunc(known, byDistance)
	related := slices.DeleteFunc(slices.Clone(known), func(k string) bool {
		a, b := strings.TrimPrefix(name, variablePrefix), strings.TrimPrefix(k, variablePrefix)
		return !strings.Contains(a, b) && !strings.Contains(b, a)
	})
	if distance(name, best) > maxTypo && len(related) > 0 {
		best = slices.MinFunc(related, byDistance)
	}
	return best, distance(name, best)
}

// distance is the Levenshtein distance: how many bytes must be added, removed or replaced.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		replaced := row[0]
		row[0]++
		for j := range len(b) {
			if a[i] != b[j] {
				replaced++
			}
			replaced, row[j+1] = row[j+1], min(replaced, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
