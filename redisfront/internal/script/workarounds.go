package script

import (
	"slices"
	"strconv"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
)

// gopher-lua 1.1.2 compiles some correct Lua to wrong code, without an error. This file changes
// such syntax into an equivalent that it compiles correctly. testdata/lua.txt has a case for each.

func mended(s ast.Stmt) ast.Stmt {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return throughLocals(s)
	case *ast.GenericForStmt:
		return withThreeValues(s)
	}
	return s
}

// throughLocals evaluates all parts of an assignment into new locals before it assigns any.
// Otherwise "a, b = b, a" loses a, and "a = f() and b" keeps the old a if f returns false.
// Also, a call that is assigned to the last parameter overwrites other locals.
func throughLocals(s *ast.AssignStmt) ast.Stmt {
	places, values := at(s, &ast.LocalAssignStmt{}), at(s, &ast.LocalAssignStmt{Exprs: s.Rhs})
	declare := func(in *ast.LocalAssignStmt) ast.Expr {
		name := "(" + strconv.Itoa(len(places.Names)+len(values.Names)) + ")"
		in.Names = append(in.Names, name)
		return at(s, &ast.IdentExpr{Value: name})
	}
	var steps []ast.Stmt
	for _, target := range s.Lhs {
		if field, ok := target.(*ast.AttrGetExpr); ok {
			places.Exprs = append(places.Exprs, field.Object, field.Key)
			field.Object, field.Key = declare(places), declare(places)
		}
		steps = append(steps, at(s, &ast.AssignStmt{Lhs: []ast.Expr{target}, Rhs: []ast.Expr{declare(values)}}))
	}
	steps = append(steps, values)
	if len(places.Names) > 0 {
		steps = append(steps, places)
	}
	// Lua assigns from the right.
	slices.Reverse(steps)
	return at(s, &ast.DoBlockStmt{Stmts: steps})
}

// withThreeValues rewrites a generic for loop so that its iterator, state and control value are all set. Otherwise
// "for k in next, t" would start with whatever the third register happens to hold.
func withThreeValues(s *ast.GenericForStmt) ast.Stmt {
	values := at(s, &ast.LocalAssignStmt{Names: []string{"(iterator)", "(state)", "(control)"}, Exprs: s.Exprs})
	s.Exprs = nil
	for _, name := range values.Names {
		s.Exprs = append(s.Exprs, at(s, &ast.IdentExpr{Value: name}))
	}
	return at(s, &ast.DoBlockStmt{Stmts: []ast.Stmt{values, s}})
}

// loopBody rewrites a loop's body, and prepends a dummy local, because gopher-lua miscompiles a backward jump that lands
// on another jump. If the body has closures, the local is a closure that captures itself, because only then does break
// close the upvalues of inner blocks.
func (r *rewriter) loopBody(loop ast.Stmt, body []ast.Stmt) []ast.Stmt {
	const name = "(loop)"
	first, before := at(loop, &ast.LocalAssignStmt{Names: []string{name}}), r.functions
	if body = r.block(body); r.functions > before {
		itself := at(loop, &ast.ReturnStmt{Exprs: []ast.Expr{at(loop, &ast.IdentExpr{Value: name})}})
		first.Exprs = []ast.Expr{at(loop, &ast.FunctionExpr{ParList: &ast.ParList{}, Stmts: []ast.Stmt{itself}})}
	}
	return slices.Insert(body, 0, ast.Stmt(first))
}

// loopCondition rewrites a while condition e to "G and e", where G is a global that is always true. gopher-lua miscompiles
// a loop whose condition begins with a jump.
func loopCondition(e ast.Expr) ast.Expr {
	return at(e, &ast.LogicalOpExpr{Operator: "and", Lhs: at(e, &ast.IdentExpr{Value: opMade}), Rhs: e})
}

// settleFields limits a call in a keyed field of a table constructor to one value. In a long constructor it also moves the
// keyed fields to the front, because gopher-lua overwrites elements if a keyed field follows the 50th element.
func settleFields(e *ast.TableExpr, elements int) {
	var keyed, others []*ast.Field
	for _, f := range e.Fields {
		if f.Key == nil {
			others = append(others, f)
			continue
		}
		keyed = append(keyed, f)
		single(f.Value)
	}
	if elements >= lua.FieldsPerFlush {
		e.Fields = append(keyed, others...)
	}
}
