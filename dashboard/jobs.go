package dashboard

import (
	"fmt"
	"slices"
	"strings"

	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/base/words"
	"github.com/peercache/peercache/internal/symptoms"
)

// judgeJobs says when the jobs of this node last succeeded, on any replica. The verdict is empty if there is no job.
func judgeJobs(jobs []symptoms.Job, cluster health.Verdict) verdict {
	const most = 10
	if len(jobs) == 0 {
		return verdict{}
	}
	v := verdict{Level: "good", Title: "This node schedules " + words.Plural(len(jobs), "job")}
	if slices.ContainsFunc(cluster.Conditions, func(c health.Condition) bool { return c.Name == "job_failing" }) {
		v.Level = "warn"
	}
	slices.SortFunc(jobs, func(a, b symptoms.Job) int { return strings.Compare(a.Name, b.Name) })
	var lines []string
	for _, job := range jobs[:min(len(jobs), most)] {
		success := "has no recorded success"
		if !job.Succeeded.IsZero() {
			success = "last succeeded " + words.Ago(job.Now.Sub(job.Succeeded))
		}
		lines = append(lines, fmt.Sprintf("%q %s.", job.Name, success))
	}
	if len(jobs) > most {
		lines = append(lines, "The metrics have the others.")
	}
	v.Text = strings.Join(lines, " ")
	return v
}
