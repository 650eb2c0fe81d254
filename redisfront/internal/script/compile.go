package script

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

const (
	chunkName = "user_script"
	// maxSource also bounds the compiler's time, which is quadratic in the constants.
	maxSource  = 64 << 10
	maxNesting = 200
	// functionSize is roughly what the compiler allocates for the smallest function.
	functionSize = 4096
)

func compile(source []byte) (s *Script, err error) {
	if len(source) > maxSource {
		return nil, fmt.Errorf("the script has %d bytes, and the limit is %d", len(source), maxSource)
	}
	defer func() {
		if recover() != nil {
			s, err = nil, errors.New(internalError)
		}
	}()
	s = &Script{size: 16 * len(source)}
	if bytes.HasPrefix(source, []byte("#!")) {
		line, _, _ := bytes.Cut(source, []byte("\n"))
		if fields := strings.Fields(string(line)); fields[0] != "#!lua" {
			return nil, errors.New("the first line names an engine other than lua")
		}
		source, s.readOnly = source[len(line):], bytes.Contains(line, []byte("no-writes"))
	}
	chunk, err := parse.Parse(bytes.NewReader(source), chunkName)
	if err != nil {
		return nil, err
	}
	var r rewriter
	if chunk = r.block(chunk); r.tooDeep {
		return nil, fmt.Errorf("the script has more than %d levels of nesting", maxNesting)
	}
	if s.proto, err = lua.Compile(chunk, chunkName); err != nil {
		return nil, err
	}
	s.finish(s.proto)
	return s, nil
}

// finish adds up the size, and removes Lua 5.0's table "arg", which no budget would pay for.
func (s *Script) finish(p *lua.FunctionProto) {
	s.size += functionSize
	p.IsVarArg &^= lua.VarArgNeedsArg
	for _, inner := range p.FunctionPrototypes {
		s.finish(inner)
	}
}

// rewriter changes a syntax tree so that it calls the functions of operators.go.
type rewriter struct {
	depth   int
	tooDeep bool
}

// enter reports whether the tree may be one level deeper. The caller must then decrement depth.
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
		// The compiler needs the function of a definition as it is, so a statement before it pays.
		if f := definedFunction(s); f != nil {
			f.Stmts = r.block(f.Stmts)
			out = append(out, at(s, &ast.FuncCallStmt{Expr: operator(opMade, s, constant(s, objectSize))}))
		} else {
			r.statement(s)
		}
		out = append(out, s)
	}
	return out
}

func definedFunction(s ast.Stmt) (f *ast.FunctionExpr) {
	switch s := s.(type) {
	case *ast.FuncDefStmt:
		f = s.Func
	case *ast.LocalAssignStmt:
		if len(s.Names) == 1 && len(s.Exprs) == 1 {
			f, _ = s.Exprs[0].(*ast.FunctionExpr)
		}
	}
	return f
}

func (r *rewriter) statement(s ast.Stmt) {
	switch s := s.(type) {
	case *ast.AssignStmt:
		r.list(s.Lhs)
		r.list(s.Rhs)
		for _, target := range s.Lhs {
			if field, ok := target.(*ast.AttrGetExpr); ok {
				field.Object = operator(opTarget, field, field.Object)
			}
		}
	case *ast.LocalAssignStmt:
		r.list(s.Exprs)
	case *ast.FuncCallStmt:
		s.Expr = r.expr(s.Expr)
	case *ast.ReturnStmt:
		r.list(s.Exprs)
	case *ast.DoBlockStmt:
		s.Stmts = r.block(s.Stmts)
	case *ast.WhileStmt:
		s.Condition, s.Stmts = r.expr(s.Condition), r.block(s.Stmts)
	case *ast.RepeatStmt:
		s.Condition, s.Stmts = r.expr(s.Condition), r.block(s.Stmts)
	case *ast.IfStmt:
		s.Condition, s.Then, s.Else = r.expr(s.Condition), r.block(s.Then), r.block(s.Else)
	case *ast.NumberForStmt:
		for _, bound := range []*ast.Expr{&s.Init, &s.Limit, &s.Step} {
			if *bound != nil {
				*bound = operator(opBound, s, r.expr(*bound))
			}
		}
		s.Stmts = r.block(s.Stmts)
	case *ast.GenericForStmt:
		r.list(s.Exprs)
		s.Stmts = r.block(s.Stmts)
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
		e.Stmts = r.block(e.Stmts)
		return operator(opMade, e, constant(e, objectSize), e)
	}
	return e
}

// concat makes one call of a .. b .. c.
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

func (r *rewriter) constructor(e *ast.TableExpr) ast.Expr {
	size := objectSize
	for i, f := range e.Fields {
		f.Value = r.expr(f.Value)
		size += elementSize
		if f.Key != nil {
			size += fieldSize
			if _, named := f.Key.(*ast.StringExpr); !named {
				f.Key = operator(opKey, e, r.expr(f.Key))
			}
		} else if adjusted := adjustment(f.Value); i == len(e.Fields)-1 && adjusted != nil && !*adjusted {
			all := at(e, &ast.FuncCallExpr{Func: at(e, &ast.IdentExpr{Value: opElements}), Args: []ast.Expr{f.Value}})
			f.Value = all
		}
	}
	return operator(opMade, e, constant(e, size), e)
}

// adjustment returns the flag that cuts e to one value, or nil if e always has one value.
func adjustment(e ast.Expr) *bool {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		return &e.AdjustRet
	case *ast.Comma3Expr:
		return &e.AdjustRet
	}
	return nil
}

// operator returns a call with one result, and one value for each argument.
func operator(name string, place ast.PositionHolder, args ...ast.Expr) ast.Expr {
	if adjusted := adjustment(args[len(args)-1]); adjusted != nil {
		*adjusted = true
	}
	return at(place, &ast.FuncCallExpr{Func: at(place, &ast.IdentExpr{Value: name}), Args: args, AdjustRet: true})
}

func constant(place ast.PositionHolder, n int) ast.Expr {
	return at(place, &ast.NumberExpr{Value: strconv.Itoa(n)})
}

// at gives a new node the lines of an old one.
func at[Node ast.PositionHolder](place ast.PositionHolder, node Node) Node {
	node.SetLine(place.Line())
	node.SetLastLine(place.LastLine())
	return node
}
