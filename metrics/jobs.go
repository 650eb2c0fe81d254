package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/internal/symptoms"
)

// The job's name is in the label "name", because Prometheus sets the label "job" itself.
var (
	jobSuccess = desc("job_last_success_timestamp_seconds", "When a job that is scheduled here last succeeded on any replica, or 0 if no success is recorded.", "name")
	jobFailing = desc("job_failing", "1 while this node sees that a job fails, runs for longer than its period, or was given up.", "name")
)

func collectJobs(jobs []symptoms.Job, out chan<- prometheus.Metric) {
	succeeded, failing := make(map[string]int64), make(map[string]bool)
	for _, job := range jobs {
		name := valid(job.Name) // two Lockers may have jobs of one name, which must share one series
		succeeded[name] = max(succeeded[name], job.Succeeded.Unix())
		failing[name] = failing[name] || job.Trouble() != ""
	}
	for name, at := range succeeded {
		out <- prometheus.MustNewConstMetric(jobSuccess, gauge, float64(at), name)
		out <- prometheus.MustNewConstMetric(jobFailing, gauge, number(failing[name]), name)
	}
}
