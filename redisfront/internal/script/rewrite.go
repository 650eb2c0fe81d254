package script

import (
	"strconv"

	"github.com/yuin/gopher-lua/ast"
)

// rewriter changes a script's syntax tree so that operations which allocate memory call the functions of operators.go,
// which charge the script's budget.
type rewriter struct {
	depth     int
	tooDeep   bool
	functions int // the number of function definitions seen so far
}

// enter descends one level in the syntax tree, and returns false at the nesting limit. After true, the caller must
// decrement depth when it is done.
func (r *rewriter) enter() bool {
	if r.depth == maxNesting {
		r.tooDeep = true
		return false
	}
	r.depth++
	return true
}

func (r *rewriter) block(statements []ast.Stmt) []ast.Stmt {
	if !r.enter() {
		return nil
	}
	defer func() { r.depth-- }()
	var out []ast.Stmt
	for _, s := range statements {
		// The compiler cannot handle a wrapped function in a definition, so a separate statement before it charges its memory.
		if f := definedFunction(s); f != nil {
			r.functions++
			f.Stmts = r.block(f.Stmts)
			out = append(out, at(s, &ast.FuncCallStmt{Expr: operator(opMade, s, constant(s, objectSize))}))
		} else {
			r.statement(s)
		}
		out = append(out, mended(s))
	}
	return out
}

func definedFunction(s ast.Stmt) (f *ast.FunctionExpr) {
	switch s := s.(type) {
	case *ast.FuncDefStmt:
		f = s.Func
	case *ast.LocalAssignStmt:
		// Only "local function f" has a LastLine. That tells it from "local f = function", in which f must not see itself.
		if s.LastLine() != 0 && len(s.Exprs) == 1 {
			f, _ = s.Exprs[0].(*ast.FunctionExpr)
		}
	}
	return f
}

func (r *rewriter) statement(s ast.Stmt) {
	switch s := s.(type) {
	case *ast.AssignStmt:
		for _, target := range s.Lhs {
			if field, ok := target.(*ast.AttrGetExpr); ok {
				field.Object, field.Key = operator(opTarget, field, r.expr(field.Object)), r.expr(field.Key)
			}
		}
		r.list(s.Rhs)
	case *ast.LocalAssignStmt:
		r.list(s.Exprs)
	case *ast.FuncCallStmt:
		s.Expr = r.expr(s.Expr)
	case *ast.ReturnStmt:
		r.list(s.Exprs)
	case *ast.DoBlockStmt:
		s.Stmts = r.block(s.Stmts)
	case *ast.WhileStmt:
		s.Condition, s.Stmts = loopCondition(r.expr(s.Condition)), r.loopBody(s, s.Stmts)
	case *ast.RepeatStmt:
		s.Condition, s.Stmts = r.expr(s.Condition), r.loopBody(s, s.Stmts)
	case *ast.IfStmt:
		s.Condition, s.Then, s.Else = r.expr(s.Condition), r.block(s.Then), r.block(s.Else)
	case *ast.NumberForStmt:
		for _, bound := range []*ast.Expr{&s.Init, &s.Limit, &s.Step} {
			if *bound != nil {
				*bound = operator(opBound, s, r.expr(*bound))
			}
		}
		s.Stmts = r.loopBody(s, s.Stmts)
	case *ast.GenericForStmt:
		r.list(s.Exprs)
		s.Stmts = r.loopBody(s, s.Stmts)
	}
}

func (r *rewriter) list(exprs []ast.Expr) {
	for i, e := range exprs {
		exprs[i] = r.expr(e)
	}
}

func (r *rewriter) expr(e ast.Expr) ast.Expr {
	if !r.enter() {
		return e
	}
	defer func() { r.depth-- }()
	switch e := e.(type) {
	case *ast.NumberExpr:
		// gopher-lua would read 010 as octal.
		if n, ok := parseNumber(e.Value); ok {
			e.Value = strconv.FormatFloat(n, 'e', -1, 64)
		}
	case *ast.AttrGetExpr:
		e.Object, e.Key = r.expr(e.Object), r.expr(e.Key)
		if _, named := e.Key.(*ast.StringExpr); !named {
			return operator(opIndex, e, e.Object, e.Key)
		}
	case *ast.FuncCallExpr:
		e.Func, e.Receiver = r.expr(e.Func), r.expr(e.Receiver)
		r.list(e.Args)
	case *ast.LogicalOpExpr:
		e.Lhs, e.Rhs = r.expr(e.Lhs), r.expr(e.Rhs)
	case *ast.RelationalOpExpr:
		e.Lhs, e.Rhs = r.expr(e.Lhs), r.expr(e.Rhs)
	case *ast.ArithmeticOpExpr:
		e.Lhs, e.Rhs = r.expr(e.Lhs), r.expr(e.Rhs)
	case *ast.UnaryMinusOpExpr:
		e.Expr = r.expr(e.Expr)
	case *ast.UnaryNotOpExpr:
		e.Expr = r.expr(e.Expr)
	case *ast.UnaryLenOpExpr:
		e.Expr = r.expr(e.Expr)
	case *ast.StringConcatOpExpr:
		return r.concat(e)
	case *ast.TableExpr:
		return r.constructor(e)
	case *ast.FunctionExpr:
		r.functions++
		e.Stmts = r.block(e.Stmts)
		return operator(opMade, e, constant(e, objectSize), e)
	}
	return e
}

// concat rewrites a chain such as a .. b .. c into a single call of opConcat.
func (r *rewriter) concat(e *ast.StringConcatOpExpr) ast.Expr {
	var parts []ast.Expr
	for link := e; ; {
		parts = append(parts, link.Lhs)
		next, ok := link.Rhs.(*ast.StringConcatOpExpr)
		if !ok {
			parts = append(parts, link.Rhs)
			break
		}
		link = next
	}
	r.list(parts)
	return operator(opConcat, e, parts...)
}

// constructor rewrites a table constructor so that it charges the table's memory. If the constructor ends with a call,
// opElements appends that call's values.
func (r *rewriter) constructor(e *ast.TableExpr) ast.Expr {
	size, elements, keyed := objectSize, 0, false
	var spread ast.Expr
	for i, f := range e.Fields {
		adjusted := adjustment(f.Value)
		f.Value = r.expr(f.Value)
		size += elementSize
		switch {
		case f.Key != nil:
			size += fieldSize
			if _, named := f.Key.(*ast.StringExpr); !named {
				f.Key, keyed = operator(opKey, e, r.expr(f.Key)), true
			}
		case i == len(e.Fields)-1 && adjusted != nil && !*adjusted:
			spread, e.Fields = f.Value, e.Fields[:i]
		default:
			elements++
		}
	}
	if spread != nil && len(e.Fields) > 0 {
		single(e.Fields[len(e.Fields)-1].Value)
	}
	settleFields(e, elements)
	table := operator(opMade, e, constant(e, size), e)
	if spread != nil {
		table = operator(opElements, e, table, constant(e, elements))
		table.Args = append(table.Args, spread)
	}
	if keyed {
		table = operator(opKeyed, e, table)
	}
	return table
}

// single makes a call or "..." expression yield exactly one value, as parentheses do in Lua.
func single(e ast.Expr) {
	if adjusted := adjustment(e); adjusted != nil {
		*adjusted = true
	}
}

// adjustment returns the flag that limits a call or "..." expression to one value, or nil for any other expression.
func adjustment(e ast.Expr) *bool {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		return &e.AdjustRet
	case *ast.Comma3Expr:
		return &e.AdjustRet
	}
	return nil
}

// operator builds a call of the global function name, such as opConcat. The call yields one result, and each of
// args yields one value.
func operator(name string, place ast.PositionHolder, args ...ast.Expr) *ast.FuncCallExpr {
	single(args[len(args)-1])
	return at(place, &ast.FuncCallExpr{Func: at(place, &ast.IdentExpr{Value: name}), Args: args, AdjustRet: true})
}

func constant(place ast.PositionHolder, n int) ast.Expr {
	return at(place, &ast.NumberExpr{Value: strconv.Itoa(n)})
}

// at copies the line numbers of place to a new syntax node, and returns that node.
func at[Node ast.PositionHolder](place ast.PositionHolder, node Node) Node {
	node.SetLine(place.Line())
	node.SetLastLine(place.LastLine())
	return node
}
