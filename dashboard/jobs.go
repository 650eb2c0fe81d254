package dashboard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/base/bools"
	"github.com/peercache/peercache/internal/base/words"
	"github.com/peercache/peercache/internal/symptoms"
)

// jobState is a row of the table of jobs.
type jobState struct {
	Name    string         `json:"name"`
	Trouble string         `json:"trouble,omitempty"`
	Age     *time.Duration `json:"age,omitempty"` // the time since the last success on any replica, or nil if none is recorded
	Success string         `json:"success"`       // Age in words
}

// ownJobs returns the jobs that this node schedules.
func (d *dashboard) ownJobs() (list []jobState) {
	for _, job := range symptoms.Of(d.node).Report().Jobs {
		row := jobState{Name: job.Name, Trouble: job.Trouble(), Success: "none recorded"}
		if !job.Succeeded.IsZero() {
			row.Age = new(job.Now.Sub(job.Succeeded))
			row.Success = words.Ago(*row.Age)
		}
		list = append(list, row)
	}
	return list
}

// mergeJobs returns one row for each name, with any trouble and the latest success. The failing jobs come first.
func mergeJobs(rows []jobState) []jobState {
	byName := make(map[string]jobState)
	for _, row := range rows {
		other := byName[row.Name]
		row.Trouble = cmp.Or(other.Trouble, row.Trouble)
		if other.Age != nil && (row.Age == nil || *other.Age < *row.Age) {
			row.Age, row.Success = other.Age, other.Success
		}
		byName[row.Name] = row
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b jobState) int {
		return cmp.Or(bools.Compare(a.Trouble == "", b.Trouble == ""), cmp.Compare(a.Name, b.Name))
	})
}

// judgeJobs fills in the table of jobs and its verdict from the members' reports. This node's complete list is passed
// in jobs, because a report carries at most maxJobs.
func (s *state) judgeJobs(jobs []jobState, here []*member) {
	for _, m := range here {
		jobs = append(jobs, m.Jobs...)
	}
	s.JobTable = mergeJobs(jobs)
	if len(s.JobTable) == 0 {
		return
	}
	s.Jobs = verdict{Level: "good", Title: "The nodes schedule " + words.Plural(len(s.JobTable), "job"), Text: "None is in trouble."}
	failing := slices.DeleteFunc(slices.Clone(s.JobTable), func(row jobState) bool { return row.Trouble == "" })
	if len(failing) > 0 {
		s.Jobs.Level, s.Jobs.Text = "warn", "There is trouble with "+words.Plural(len(failing), "job")+"."
	}
}

// jobRows returns the table of jobs for a terminal.
func jobRows(list []jobState) [][]string {
	all := [][]string{{"job", "last success", "trouble"}}
	for _, job := range list {
		all = append(all, []string{words.Printable(job.Name), words.Printable(job.Success), words.Printable(job.Trouble)})
	}
	return all
}
