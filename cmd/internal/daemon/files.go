package daemon

import "log/slog"

const (
	maxRedisClients = 16384 // the default of redisfront
	// maxClusterFiles are enough for two connections with each member of the largest cluster, and for its clients.
	maxClusterFiles = 4096
	// plentyOfFiles stands for a higher limit of open files, or none.
	plentyOfFiles = 1 << 20
)

// fileShares divide the files that the process may have open. Each connection is one. Without limits of
// their own, clients would take all, and then neither a probe nor another node could connect.
type fileShares struct {
	all     int
	cluster int // also for the listeners, the log and the files of settings
	redis   int
	http    httpLimits
}

func shareFiles(all int, redis, http bool) fileShares {
	s := fileShares{all: all, cluster: min(64+all/16, all/2, maxClusterFiles)}
	forClients, forHTTP := all-s.cluster, 0
	switch {
	case http && redis:
		forHTTP = all / 16
	case http:
		forHTTP = forClients
	}
	if redis {
		s.redis = max(1, min(forClients-forHTTP, maxRedisClients))
	}
	if http {
		forHTTP = forClients - s.redis
		s.http.idle = max(1, min(forHTTP/2, maxIdle))
		s.http.busy = max(1, forHTTP-s.http.idle)
	}
	return s
}

// warn logs that there are too few files for the usual limits.
func (s fileShares) warn(prog Program, log *slog.Logger) {
	if s.redis > 0 && s.redis < maxRedisClients || s.redis == 0 && s.http.idle > 0 && s.http.idle < maxIdle {
		log.Warn(prog.says("the limit of open files is low, so fewer clients can connect; raise it to 32768 with ulimit -n or LimitNOFILE"),
			"open_files", s.all, "redis_clients", s.redis, "http_requests", s.http.busy, "kept_for_cluster", s.cluster)
	}
}
