package daemon

import (
	"log/slog"

	"github.com/peercache/peercache/gossip"
)

const (
	maxRedisClients = 16384 // the default of redisfront
	// A node dials a member up to five times: the main connection, the lanes for pings and for large values, and a lane
	// for large answers beside each of the two that carry requests. The member does the same.
	dialedPerMember = 5
	filesPerMember  = 2 * dialedPerMember
	// ownFiles are for the listeners, the log, gossip's streams and the files of settings.
	ownFiles = 64
	// maxClusterFiles are enough for the largest cluster, and for the 4,096 connections that a node accepts.
	maxClusterFiles = ownFiles + dialedPerMember*gossip.MaxMembers + 4096
	// usualClientFiles let the Redis and HTTP listeners have their usual limits.
	usualClientFiles = maxRedisClients + 2*maxIdle
	// plentyOfFiles stands for a higher limit of open files, or none.
	plentyOfFiles = 1 << 20
)

// fileShares divide the files that the process may have open. Each connection is one. Without limits of
// their own, clients would take all, and then neither a probe nor another node could connect.
type fileShares struct {
	all     int
	cluster int // with ownFiles
	redis   int
	http    httpLimits
}

func shareFiles(all int, redis, http bool) fileShares {
	least := min(ownFiles+all/16, all/2)
	s := fileShares{all: all, cluster: min(max(least, all-usualClientFiles), maxClusterFiles)}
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
			"open_files", s.all, "redis_clients", s.redis, "http_requests", s.http.busy, "kept_for_cluster", s.cluster,
			"enough_for_members", 1+max(s.cluster-ownFiles, 0)/filesPerMember)
	}
}
