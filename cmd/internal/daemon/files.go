package daemon

import (
	"log/slog"

	"github.com/peercache/peercache/gossip"
)

const (
	maxRedisClients = 16384 // the default of redisfront.Options.MaxConnections
	// A node dials a member up to five times: the main connection, the lanes for pings and for large values, and a lane
	// for large answers beside each of the two that carry requests. The member does the same.
	dialedPerMember = 5
	filesPerMember  = 2 * dialedPerMember
	// ownFiles is how many file descriptors are reserved for the listeners, the log, gossip's streams and settings files.
	ownFiles = 64
	// maxClusterFiles is enough file descriptors for the largest cluster, and the 4,096 connections that a node accepts.
	maxClusterFiles = ownFiles + dialedPerMember*gossip.MaxMembers + 4096
	// usualClientFiles is how many file descriptors the Redis and HTTP listeners need for their default limits.
	usualClientFiles = maxRedisClients + 2*maxIdle
	// plentyOfFiles is used in place of the process's limit of open files if that is higher, or if there is none.
	plentyOfFiles = 1 << 20
)

// fileShares divides the process's limit of open files among the cluster, Redis clients and HTTP clients. Without their
// own limits, clients could use up all file descriptors, and then neither a probe nor another node could connect.
type fileShares struct {
	all     int
	cluster int // for connections to other nodes; includes ownFiles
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

// warn logs a warning if the limit of open files has reduced the number of clients that can connect.
func (s fileShares) warn(prog Program, log *slog.Logger) {
	if s.redis > 0 && s.redis < maxRedisClients || s.redis == 0 && s.http.idle > 0 && s.http.idle < maxIdle {
		log.Warn(prog.says("the limit of open files is low, so fewer clients can connect; raise it to 32768 with ulimit -n or LimitNOFILE"),
			"open_files", s.all, "redis_clients", s.redis, "http_requests", s.http.busy, "kept_for_cluster", s.cluster,
			"enough_for_members", 1+max(s.cluster-ownFiles, 0)/filesPerMember)
	}
}
