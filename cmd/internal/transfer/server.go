package transfer

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// server is what a Redis server reports about itself. Without permission for INFO, at most its role and mode are known.
type server struct {
	roleKnown bool
	isReplica bool
	mode      string // "cluster", "sentinel", or anything else

	isPeercache bool
	runID       string
	link        string // a replica's link to its primary: "up" or "down"
	silence     int    // the seconds since a replica last received data from its primary
	evictions   int
}

// maxSilence is after how many seconds without data from its primary a replica counts as stale. A primary pings every 10 s
// by default, but Redis reports the link as up for a whole minute of silence.
const maxSilence = 15

// identify asks a server for its role and mode. It refuses a Redis Cluster node, which has only a part of the keys, and a
// Sentinel, which has none.
func (c *conn) identify() (server, error) {
	var s server
	var refusal error
	// INFO tells the most. Every user may run HELLO, but old servers lack it.
	for _, learn := range []func(*server) error{c.askInfo, c.askHello, c.askTwoSlots} {
		err := learn(&s)
		if err == nil && s.mode != "" {
			break
		}
		if code(err) == "NOAUTH" {
			return s, c.failed(err)
		}
		if err != nil && code(err) == "" {
			return s, c.failed(cmp.Or(refusal, err)) // a server may say why before it closes the connection
		}
		refusal = err
	}
	switch s.mode {
	case "cluster":
		return s, fmt.Errorf("%s is a node of a Redis Cluster, which is not supported", c.name)
	case "sentinel":
		return s, fmt.Errorf("%s is a Sentinel: want the address of its primary", c.name)
	}
	return s, nil
}

func (c *conn) askInfo(s *server) error {
	reply, err := c.ask("INFO")
	if err != nil {
		return err
	}
	text, _ := redis.String(reply, nil) // any other reply has no fields
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		s.set(name, value)
	}
	return nil
}

func (c *conn) askHello(s *server) error {
	reply, err := c.ask("HELLO", 2)
	if err != nil {
		return err
	}
	fields, _ := reply.([]any)
	for i := 0; i+1 < len(fields); i += 2 {
		name, _ := redis.String(fields[i], nil)
		value, _ := redis.String(fields[i+1], nil) // numbers and lists are of no interest
		s.set(name, value)
	}
	return nil
}

// askTwoSlots detects a Redis Cluster node without INFO or HELLO. It sends a command with keys of two hash slots, which
// such a node refuses.
func (c *conn) askTwoSlots(s *server) error {
	_, err := c.ask("EXISTS", "a", "b")
	switch code(err) {
	case "CROSSSLOT", "MOVED", "CLUSTERDOWN":
		s.mode = "cluster"
	}
	return err
}

// set records one field of the reply to INFO or HELLO.
func (s *server) set(name, value string) {
	switch name {
	case "mode", "redis_mode", "server_mode":
		s.mode = value
	case "cluster_enabled":
		if value == "1" {
			s.mode = "cluster"
		}
	case "role":
		s.roleKnown = true
		s.isReplica = value == "slave" || value == "replica"
	case "server_name":
		s.isPeercache = value == "peercache"
	case "run_id":
		s.runID = value
	case "master_link_status":
		s.link = value
	case "master_last_io_seconds_ago":
		s.silence, _ = strconv.Atoi(value)
	case "evicted_keys":
		s.evictions, _ = strconv.Atoi(value)
	}
}

// checkServers refuses a source that is a stale replica, and a target that is any replica. It warns if the source is a
// current replica, or if its role is unknown.
func (j *job) checkServers() error {
	source := j.source
	if source.server.isReplica {
		j.report.warn("%s is a replica, so it may lack the last writes of its primary.", source.name)
	}
	if !source.server.roleKnown {
		j.report.warn("%s answers neither INFO nor HELLO. Make sure that it is no replica and no node of a Redis Cluster.", source.name)
	}
	return j.checkRoles(source.server, j.targets[0].server)
}

func (j *job) checkRoles(source, target server) error {
	const remedy = "want the address of its primary"
	name := j.source.name
	switch {
	case target.isReplica:
		return fmt.Errorf("%s is a replica: %s", j.targets[0].name, remedy)
	case !source.isReplica:
		return nil
	case source.link == "":
		return fmt.Errorf("%s is a replica, and only INFO tells whether its keys are up to date: %s, or a user who may run INFO", name, remedy)
	case source.link != "up":
		return fmt.Errorf("%s is a replica whose link to its primary is down, so its keys may be stale: %s", name, remedy)
	case source.silence > maxSilence:
		return fmt.Errorf("%s is a replica that has not heard from its primary for %d s, so its keys may be stale: %s", name, source.silence, remedy)
	}
	return nil
}

// checkServersAgain runs after the copy. It warns if either server has evicted keys meanwhile, and checks their roles again.
func (j *job) checkServersAgain() error {
	source, err := j.source.identifyAgain()
	if err != nil {
		return err
	}
	target, err := j.targets[0].identifyAgain()
	if err != nil {
		return err
	}
	if count := source.evictions - j.source.server.evictions; count > 0 {
		j.report.SourceEvictions = count
		j.report.warn("%s has evicted %d keys during the copy, perhaps before they were read. Raise its maxmemory.", j.source.name, count)
	}
	if count := target.evictions - j.targets[0].server.evictions; count > 0 {
		j.report.warn("%s has evicted %d keys during the copy, perhaps also keys of other applications. Raise its maxmemory.", j.targets[0].name, count)
	}
	return j.checkRoles(source, target)
}

func (c *conn) identifyAgain() (server, error) {
	if err := c.wake(); err != nil {
		return server{}, err
	}
	return c.identify()
}
