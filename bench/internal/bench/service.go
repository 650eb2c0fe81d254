package bench

import "github.com/peercache/peercache/bench/internal/member"

// serviceUsers share viewsPerSecond, so each makes 30 of the 100 requests that the limiter allows in a minute.
const serviceUsers = 2000

// readmeService is the service in the project's README. Its turns need a warm-up of about NearTTL, because a replica sees
// each user only every 6 s.
var readmeService = shop{replicas: 3, sessions: serviceUsers, backups: []int{1}, work: member.Work{Kind: member.Service}, visited: true}
