//go:build long

package protocol

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// brokenInvariant names an invariant of roles.go that does not hold, if there is one. miscounts checks those that count.
func (s *Slot) brokenInvariant() string {
	broken := cmp.Or(
		s.server.broken(), s.writer.broken(), s.backup.broken(), s.taker.broken(),
		s.syncer.broken(), s.donor.broken(), s.history.broken(),
	)
	if broken == "" {
		return ""
	}
	return "invariant: " + broken
}

func (s *parts) owns() bool { return s.owner == s.shared.Self }

func (s *server) broken() string {
	switch {
	case s.Active() && !s.owns():
		return "another node than the owner serves"
	case s.Active() && s.history.term.Raiser != s.shared.Self:
		return "the owner serves a copy that it has not made"
	case s.Frozen() != (s.frozen != nil):
		return "a frozen copy lacks its record, or another copy has one"
	case len(s.parked) > 0 && !s.owns():
		return "another node than the owner parks calls"
	}
	for k := range s.keys.all {
		unversioned := k.write != nil && !k.write.versioned()
		if !s.Active() && (unversioned || len(k.leases)+len(k.loads)+len(k.queue) > 0) {
			return "a node that does not serve has a lease, a load or a new write"
		}
	}
	return ""
}

func (s *writer) broken() string {
	writing := 0
	for k := range s.keys.all {
		w := k.write
		if w == nil {
			continue
		}
		writing++
		if w.versioned() && (len(w.wait) == 0 || !s.server.Active() && slices.ContainsFunc(w.wait, s.isDropped)) {
			return "a write with a version waits for no backup, or for a dropped one"
		}
	}
	if writing != int(s.writing) {
		return "the count of writes in flight is wrong"
	}
	return ""
}

func (s *backup) broken() string {
	switch {
	case s.server.Active() && (s.readable || s.Pending()):
		return "a node that serves also acts as a backup"
	case s.incoming != nil && !s.backsUp():
		return "another node than a backup fetches a Sync"
	}
	return ""
}

func (s *taker) broken() string {
	t := s.take
	switch {
	case t == nil && s.owns() && !s.server.Active():
		return "the owner neither serves nor takes"
	case t == nil:
		return ""
	case !s.owns():
		return "another node than the owner takes"
	case t.phase != takeAsks && len(t.waiting) > 0:
		return "a take goes on before all have granted"
	case (t.phase == takeFetches) != (len(t.fetching) > 0):
		return "a take fetches in the wrong phase"
	case (t.phase == takeSyncs) != (s.syncer.sync != nil):
		return "a take syncs in the wrong phase"
	case t.phase != takeSyncs && s.server.Active():
		return "a node serves before its take has the entries"
	}
	return ""
}

func (s *syncer) broken() string {
	switch {
	case s.sync == nil:
		return ""
	case !s.server.Active() && s.taker.take == nil:
		return "a node syncs that neither serves nor takes"
	case s.awaitsDrain() != (len(s.writer.open) > 0):
		return "a sync runs beside a write, or waits for none"
	case s.isSyncing() && len(s.sync.waiting) == 0:
		return "a sync waits for nobody"
	}
	return ""
}

func (s *donor) broken() string {
	for _, a := range s.askers {
		if s.table != nil && a.msg.Digest == s.table.Digest && len(s.writer.open) == 0 {
			return "a request waits for nothing"
		}
	}
	return ""
}

func (s *history) broken() string {
	switch {
	case s.term.Count > s.known:
		return "a copy has a term that its node has not heard of"
	case !s.Holds() && (s.writes != 0 || s.unmerged):
		return "a node describes a copy that it does not have"
	}
	return ""
}

// No assignment reaches into a role from outside. One through a pointer in a local variable would go unnoticed.
func TestRolesOwnTheirFields(t *testing.T) {
	var roles []string
	roleOf := make(map[string]string) // by the name of a promoted field
	all := reflect.TypeFor[parts]()
	for _, field := range reflect.VisibleFields(all) {
		if len(field.Index) == 1 && field.Anonymous {
			roles = append(roles, field.Name)
		} else if len(field.Index) == 2 {
			roleOf[field.Name] = all.Field(field.Index[0]).Name
		}
	}
	names, _ := filepath.Glob("*.go")
	if len(roles) == 0 || len(roleOf) == 0 || len(names) == 0 {
		t.Fatalf("there are %d roles, %d of their fields and %d files", len(roles), len(roleOf), len(names))
	}
	files := token.NewFileSet()
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(files, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		var receiver string
		for node := range ast.Preorder(file) {
			if f, ok := node.(*ast.FuncDecl); ok && f.Recv != nil {
				receiver = strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")
			}
			inSlot := receiver == "Slot" || receiver == "parts" || slices.Contains(roles, receiver)
			for _, target := range assignedIn(node) {
				path := strings.Split(types.ExprString(target), ".")
				if len(path) > 2 && slices.Contains(roles, path[1]) && path[2] != "parts" {
					t.Errorf("%v: only a method of %s may change %s", files.Position(target.Pos()), path[1], path[2])
				}
				if inSlot && len(path) > 1 && path[0] == "s" && roleOf[path[1]] != "" && roleOf[path[1]] != receiver {
					t.Errorf("%v: only a method of %s may change %s", files.Position(target.Pos()), roleOf[path[1]], path[1])
				}
			}
		}
	}
}

func assignedIn(node ast.Node) []ast.Expr {
	switch statement := node.(type) {
	case *ast.AssignStmt:
		return statement.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{statement.X}
	}
	return nil
}
