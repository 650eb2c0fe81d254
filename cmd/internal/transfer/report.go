package transfer

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// outcome is what became of a key.
type outcome struct {
	verdict verdict
	reason  string
}

type verdict int

const (
	done verdict = iota + 1
	needless
	missing
)

var (
	copied       = outcome{done, "copied"}
	replaced     = outcome{done, "copied over a key of the target"}
	kept         = outcome{needless, "not copied: the target has the key"}
	ended        = outcome{needless, "not copied: expired or deleted at the source meanwhile"}
	deleted      = outcome{needless, "not copied: deleted at the target a short time ago"}
	maybeDeleted = outcome{missing, "the target cannot rule out a recent deletion; try again later"}
	tooLarge     = outcome{missing, "the key or the value is over the limit of its size"}
	stopped      = outcome{missing, "the write of a hash, a set or a sorted set was stopped at its budget, as on a busy machine; try again with -merge"}
	overBudget   = outcome{missing, "the hash, set or sorted set is too large to be written in one step"}
	noDatabase   = outcome{missing, "the target has no database with that number"}
	changing     = outcome{missing, "its type changed while it was read"}
	contended    = outcome{missing, "another client has removed and written the key in the target meanwhile; try again"}
	evicted      = outcome{missing, "copied or found in the target, and gone again; the target may have too little memory"}
	failed       = outcome{missing, "the write failed, and may still take effect"}

	fieldTTLsLost = outcome{missing, "the times to live of single fields of a hash; its copy keeps these fields as long as the key"}
)

func ofType(kind string) outcome {
	return outcome{missing, "the type " + strconv.Quote(kind) + " is not served"}
}

// Report counts the keys by what became of them. The zero Report has none.
type Report struct {
	counts   map[outcome]int
	groups   groups
	warnings []string
	dryRun   bool
	complete bool // the source was read to its end

	// SourceEvictions is how many keys the source has evicted during the copy. They may not have been read.
	SourceEvictions int
	// OnlyInTarget is how many keys of the selected databases and prefixes the target has, besides those that the copy
	// has written or found already present. A key that the copy has skipped counts if the target has it.
	OnlyInTarget int
}

func (r *Report) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.Contains(r.warnings, text) {
		r.warnings = append(r.warnings, text)
	}
}

func (r *Report) add(o outcome, keys int) {
	if r.counts == nil {
		r.counts = make(map[outcome]int)
	}
	r.counts[o] += keys
}

func (r *Report) sum(of ...verdict) (keys int) {
	for o, count := range r.counts {
		if slices.Contains(of, o.verdict) {
			keys += count
		}
	}
	return keys
}

// Seen returns how many keys were read.
func (r *Report) Seen() int { return r.sum(done, needless, missing) }

// Missing returns how many keys the target should have, and has not.
func (r *Report) Missing() int { return r.sum(missing) }

// UnmatchedPrefixes returns the prefixes that no key of the source has.
func (r *Report) UnmatchedPrefixes() []string { return r.groups.unmatchedPrefixes() }

// Print writes a line for each outcome, prefix and pattern, and then the warnings. It names no key.
func (r *Report) Print(w io.Writer) {
	r.printOutcomes(w)
	warnings := r.warnings
	if r.complete { // after an aborted copy, a count of 0 would be misleading
		r.groups.print(w)
		warnings = slices.Concat(r.groups.warnings(), warnings)
	}
	for _, text := range warnings {
		fmt.Fprintln(w, "WARNING:", text)
	}
}

func (r *Report) printOutcomes(w io.Writer) {
	r.add(copied, 0)
	tense := strings.NewReplacer()
	if r.dryRun {
		tense = strings.NewReplacer("not copied", "would not be copied", "copied", "would be copied")
	}
	for _, o := range slices.SortedFunc(maps.Keys(r.counts), func(a, b outcome) int {
		return cmp.Or(cmp.Compare(a.verdict, b.verdict), cmp.Compare(a.reason, b.reason))
	}) {
		if count := r.counts[o]; count > 0 && o.verdict == missing {
			fmt.Fprintf(w, "%9d  MISSING: %s\n", count, o.reason)
		} else if count > 0 || o == copied {
			fmt.Fprintf(w, "%9d  %s\n", count, tense.Replace(o.reason))
		}
	}
}
