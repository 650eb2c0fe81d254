package outboxmetrics_test

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/metrics/outboxmetrics"
	"github.com/peercache/peercache/outbox"
)

func ExampleNewCollector() {
	var follower *outbox.Follower // from outbox.Follow
	prometheus.MustRegister(outboxmetrics.NewCollector(follower))
}
