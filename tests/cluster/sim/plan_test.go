package sim

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A plan is a list of settings and steps. A step that finds nothing to do is skipped, such as the pause of a dead node.
// So what remains of a plan after leaving steps out is a plan too.
type plan []step

// A step is a verb and its arguments, in any order. A duration alone is a wait.
type step struct {
	text   string
	verb   string
	hosts  []string // a letter, and perhaps a number
	words  []string
	quotes []string // texts in double quotes, without them
	time   time.Duration
	number uint64
}

func (s step) has(word string) bool { return slices.Contains(s.words, word) }

// settings hold for a whole run, wherever they stand in its plan.
type settings struct {
	seed                     uint64 // of the calls, the network and the scheduler
	workloads                []string
	backups, fence, zones    int
	near, failover, patience time.Duration
	switchTakes              time.Duration
	memory                   int64
	older                    bool // host a poses as a member of protocol 5.minor
	minor                    byte
	features                 []string
	demanded                 []string // claims
	busless                  []string // hosts that open no pubsub bus
}

// features are the words of the setting "with".
var features = []string{
	"secret",
	"uneven",    // some links are up to a hundred times slower than others
	"skew",      // wall clocks are wrong, and drift
	"rush",      // the first nodes start at the same instant
	"full",      // loaded pages fill each node, see harness.Simulation.Full
	"disk",      // each member has a data directory
	"discover",  // nodes find those that run, as through DNS; otherwise Join has the hosts so far
	"padding",   // some values have up to 30 KiB
	"expiry",    // some values expire within milliseconds
	"standby",   // loaders read a database that lags
	"keytags",   // lists have KeyTags instead of Tags
	"fresh",     // loaded rows are refreshed
	"aged",      // the first nodes run for a minute before the calls; until then they forget no deletion or expiry
	"vanishing", // after a Leave the host is silent, as that of a pod is
	"final",     // the ledger has KeepDeleted
	"trust",     // DataTrust is set
	"logs",      // each process keeps its log for the steps, and does not print it
	"idle",      // until the cluster has healed, only steps make calls
}

// demands are the words of the setting "demand", and the claims that no fault of the plan excuses then. The exceptions
// must fit any mix of faults, so they excuse more than a particular story may do.
var demands = map[string][]string{
	"reads":    {stale},
	"entries":  {lost},
	"merges":   {lastWins},
	"deploys":  {deployed},
	"goodbyes": {noCrash},
	"logouts":  {loggedOut},
	"locks":    {oneHolder, tokensRise},
	"gaps":     {gapInTime, gapIfLate, lossIsTold, inOwnOrder},
	"delivery": {onlyDelayed, onlyDoubts},
	"calm":     {noWait, noGap, noDelay, inOrder, "calls succeed"},
}

const (
	stale    = "reads are current"
	lost     = "no entry is lost"
	lastWins = "the last write wins"
	deployed = "Start and Leave succeed"
	noCrash  = "a Leave is not taken for a crash"
	expected = "a step gets what it expects"
)

func (c *settings) addWorkloads(s step) {
	for _, name := range s.words {
		if !slices.Contains(c.workloads, name) {
			c.workloads = append(c.workloads, name)
		}
	}
}

func (c *settings) demand(s step) {
	for _, word := range s.words {
		c.demanded = append(c.demanded, demands[word]...)
	}
}

func (c *settings) demands(what string) bool { return slices.Contains(c.demanded, what) }

func (c *settings) with(feature string) bool { return slices.Contains(c.features, feature) }

const ampleMemory = 64 << 20

// setters have the form of each setting's arguments, as verbs have.
var setters = map[string]struct {
	form string
	set  func(*settings, step)
}{
	"seed":     {"n", func(c *settings, s step) { c.seed = s.number }},
	"run":      {"w+", (*settings).addWorkloads}, // without it, all run
	"with":     {"w+", func(c *settings, s step) { c.features = append(c.features, s.words...) }},
	"demand":   {"w+", (*settings).demand},
	"busless":  {"h+", func(c *settings, s step) { c.busless = s.hosts }},
	"backups":  {"n", func(c *settings, s step) { c.backups = int(s.number) }},
	"fence":    {"n", func(c *settings, s step) { c.fence = int(s.number) }},
	"zones":    {"n", func(c *settings, s step) { c.zones = int(s.number) }},
	"kib":      {"n", func(c *settings, s step) { c.memory = int64(s.number) << 10 }}, // of memory
	"older":    {"n", func(c *settings, s step) { c.older, c.minor = true, byte(s.number) }},
	"near":     {"d", func(c *settings, s step) { c.near = s.time }}, // NearTTL
	"failover": {"d", func(c *settings, s step) { c.failover = s.time }},
	"patience": {"d", func(c *settings, s step) { c.patience = s.time }},
	"switch":   {"d", func(c *settings, s step) { c.switchTakes = s.time }},
}

func (p plan) settings() settings {
	c := settings{backups: 1, memory: ampleMemory}
	for _, s := range p {
		if setter, ok := setters[s.verb]; ok {
			setter.set(&c, s)
		}
	}
	if c.workloads == nil {
		c.workloads = workloadNames()
	}
	return c
}

func (p plan) String() string {
	var texts []string
	for _, s := range p {
		texts = append(texts, s.text)
	}
	return strings.Join(texts, "; ")
}

// parse reads a plan. A semicolon or a line ends a step, and # begins a comment, even inside quotes.
func parse(text string) (plan, error) {
	var p plan
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		for part := range strings.SplitSeq(line, ";") {
			fields := field.FindAllString(part, -1)
			if len(fields) == 0 {
				continue
			}
			s, err := parseStep(fields)
			if err != nil {
				return nil, fmt.Errorf("sim: the step %q %w", s.text, err)
			}
			p = append(p, s)
		}
	}
	first := slices.IndexFunc(p, func(s step) bool { return verbs[s.verb].do != nil })
	if first < 0 || p[first].verb != "start" {
		return nil, fmt.Errorf("sim: the first step after the settings of %q must be start", p)
	}
	return p, nil
}

var (
	field    = regexp.MustCompile(`"[^"]*"|\S+`)
	hostName = regexp.MustCompile(`^[a-z][0-9]*$`)
)

func parseStep(fields []string) (step, error) {
	s := step{text: strings.Join(fields, " "), verb: fields[0]}
	arguments := fields[1:]
	if _, err := time.ParseDuration(s.verb); err == nil {
		s.verb, arguments = "wait", fields
	}
	want := verbs[s.verb].form + setters[s.verb].form
	if want == "" {
		return s, fmt.Errorf("has the unknown verb %q, want a duration such as 3s, a setting of %v, or one of %v",
			s.verb, slices.Sorted(maps.Keys(setters)), slices.Sorted(maps.Keys(verbs)))
	}
	known := linkWords
	switch s.verb {
	case "run":
		known = workloadNames()
	case "with":
		known = features
	case "demand":
		known = slices.Sorted(maps.Keys(demands))
	}
	var form []byte
	for _, a := range arguments {
		number, notNumber := strconv.ParseUint(a, 10, 64)
		duration, notDuration := time.ParseDuration(a)
		quote, notQuote := strconv.Unquote(a)
		switch {
		case notNumber == nil:
			s.number, form = number, append(form, 'n')
		case notDuration == nil:
			s.time, form = duration, append(form, 'd')
		case notQuote == nil:
			s.quotes, form = append(s.quotes, quote), append(form, 'q')
		case hostName.MatchString(a):
			s.hosts, form = append(s.hosts, a), append(form, 'h')
		case slices.Contains(known, a):
			s.words, form = append(s.words, a), append(form, 'w')
		default:
			return s, fmt.Errorf("has the word %q, want a host such as a or b2, a number, a duration, a quote, or one of %q", a, known)
		}
	}
	slices.Sort(form)
	if !regexp.MustCompile("^" + want + "$").Match(form) {
		return s, fmt.Errorf("has the arguments %q, want %q (duration, host, number, quote, word)", form, want)
	}
	return s, s.checkRange()
}

func (s step) checkRange() error {
	switch {
	case s.time < 0 && verbs[s.verb].do != nil && s.verb != "clock":
		return errors.New("has a negative duration")
	case s.time == 0 && (s.verb == "reset" || s.verb == "starve"):
		return errors.New("needs a duration above 0")
	case s.verb == "lose" && s.number > 50: // all losses of a segment are drawn at once, and would outlast heal
		return errors.New("loses more than 50 packets in a hundred: use partition")
	case s.verb == "older" && s.number > math.MaxUint8:
		return errors.New("has a minor version above 255")
	}
	return nil
}

// unstarted returns the hosts that steps name, and that none can start.
func (p plan) unstarted() []string {
	var named, started []string
	for _, s := range p {
		named = append(named, s.hosts...)
		if slices.Contains([]string{"start", "client", "move", "replace", "swap", "ambush"}, s.verb) {
			started = append(started, s.hosts...)
		}
	}
	slices.Sort(named)
	return slices.DeleteFunc(slices.Compact(named), func(host string) bool { return slices.Contains(started, host) })
}
