package bench

import (
	"github.com/peercache/peercache/bench/internal/application"
	"github.com/peercache/peercache/bench/internal/features"
	"github.com/peercache/peercache/bench/internal/proc"
)

// Roles are what the processes of all measurements do.
func Roles() map[string]proc.Role {
	return map[string]proc.Role{
		memberRole: newMember, localRole: newLocal,
		application.Role: application.New, features.Role: features.New,
	}
}
