package script

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/parse"
)

const (
	chunkName = "user_script"
	// maxSource limits a script's length. That also bounds compile time, which is quadratic in the number of constants.
	maxSource  = 32 << 10
	maxNesting = 200
	// functionSize is roughly the memory of a small compiled function.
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
	source, err = s.readShebang(source)
	if err != nil {
		return nil, err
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

// finish post-processes a compiled function and those nested in it. It adds their memory to s.size, and disables Lua 5.0's
// implicit table "arg", whose allocation would bypass the script's budget.
func (s *Script) finish(p *lua.FunctionProto) {
	s.size += functionSize
	// Cloning frees unused capacity, because the compiler reserves room for 1024 instructions.
	p.Code, p.DbgSourcePositions = slices.Clone(p.Code), slices.Clone(p.DbgSourcePositions)
	p.IsVarArg &^= lua.VarArgNeedsArg
	for _, inner := range p.FunctionPrototypes {
		s.finish(inner)
	}
}
