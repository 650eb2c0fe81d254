package bench

import (
	"github.com/peercache/peercache/bench/internal/application"
	"github.com/peercache/peercache/bench/internal/features"
	"github.com/peercache/peercache/bench/internal/hang"
	"github.com/peercache/peercache/bench/internal/idle"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/waves"
)

// Roles are what the processes of all measurements do.
func Roles() map[string]proc.Role {
	return map[string]proc.Role{
		memberRole: newMember, localRole: newLocal,
		hangRole: hang.New, idleRole: newIdle,
		waves.FleetRole: waves.NewFleet, waves.ReplicaRole: waves.NewReplica,
		application.Role: application.New, idle.Role: idle.New, features.Role: features.New,
	}
}
