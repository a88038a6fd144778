package lua

import (
	"errors"
	"fmt"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"github.com/redraftdb/redraft/fsm/lua/internal/chunk"
)

// Limits on source code. Without Limits.Large only maxSource applies.
const (
	maxSource      = 1 << 20  // bytes
	maxLargeSource = 16 << 20 // bytes
	maxTokens      = 1 << 22
	maxFunctions   = 25_000
)

// compile compiles source code. name is the chunk's name in errors, and large is Limits.Large. Before the compiler runs, pay is called with
// the steps that looking up names and constants will take, and may return an error. pay may be nil.
func compile(source, name string, large bool, pay func(steps int) error) (c compiledCode, err error) {
	if err := checkSource(source, large); err != nil {
		return c, OverLimit{fmt.Errorf("%s: %w", name, err)}
	}
	w := syntaxWalk{foldPowers: true, large: large}
	c.portable, err = w.compile(source, name, pay)
	if err != nil {
		return c, err
	}
	c.plain = c.portable
	if w.powersDiffer && !large {
		c.plain, err = new(syntaxWalk).compile(source, name, nil)
	}
	return c, err
}

// checkSource returns an error if parsing the source would take too much memory.
func checkSource(source string, large bool) error {
	switch {
	case !large && len(source) > maxSource:
		return fmt.Errorf("chunk is longer than %d bytes", maxSource)
	case len(source) > maxLargeSource:
		return fmt.Errorf("chunk is longer than %d bytes: it has %d", maxLargeSource, len(source))
	case large && len(source) > maxSyntaxDepth:
		return chunk.Check(source, chunk.Limits{Depth: maxSyntaxDepth, Tokens: maxTokens, Functions: maxFunctions})
	}
	return nil
}

// compile compiles source code after walking its syntax tree.
func (w *syntaxWalk) compile(source, name string, pay func(steps int) error) (*lua.FunctionProto, error) {
	statements, err := parse.Parse(strings.NewReader(source), name)
	if err != nil {
		return nil, syntaxError(err, name, nil)
	}
	w.body(&statements)
	var hidden chunk.Literals
	if w.lookups > maxLookups && len(w.costlyLiterals) > 0 {
		for _, e := range w.costlyLiterals {
			hidden.Hide(e)
		}
		w.lookups = 0
		w.costlyLiterals = nil
		w.body(&statements)
	}
	if w.err == nil && pay != nil {
		w.err = pay(w.lookups / lookupsPerStep)
	}
	if w.err != nil {
		return nil, OverLimit{fmt.Errorf("%s: %w", name, w.err)}
	}
	code, err := w.generate(statements, name, hidden)
	if err != nil {
		return nil, syntaxError(err, name, hidden)
	}
	code.IsVarArg &^= lua.VarArgNeedsArg // a chunk has no local variable "arg", but the interpreter would build that table for each run
	return code, nil
}

// generate runs the compiler, and then repairs and compacts the code that it has generated; see package chunk.
func (w *syntaxWalk) generate(statements []ast.Stmt, name string, hidden chunk.Literals) (code *lua.FunctionProto, err error) {
	defer func() {
		if recover() != nil { // a panic would stop all nodes
			code = nil
			err = errors.New("chunk is too complex")
		}
	}()
	code, err = lua.Compile(statements, name)
	if err != nil {
		return nil, err
	}
	for _, p := range chunk.Functions(code) {
		if w.large {
			if w.longLoop && len(p.Code) > chunk.MaxJump {
				return nil, fmt.Errorf("control structure too long: its function has %d instructions, more than %d", len(p.Code), chunk.MaxJump)
			}
			if err := hidden.Restore(p); err != nil {
				return nil, err
			}
			chunk.NumberBlocks(p)
		}
		chunk.Compact(p)
	}
	return code, nil
}

// syntaxError returns a compiler error in Lua's format.
func syntaxError(err error, name string, hidden chunk.Literals) error {
	var syntax *parse.Error
	var code *lua.CompileError
	switch {
	case errors.As(err, &syntax) && syntax.Pos.Line == parse.EOF:
		return fmt.Errorf("%s: %s near '<eof>'", name, syntax.Message)
	case errors.As(err, &syntax):
		return fmt.Errorf("%s:%d: %s near '%s'", name, syntax.Pos.Line, syntax.Message, syntax.Token)
	case errors.As(err, &code):
		return fmt.Errorf("%s:%d: %s", name, hidden.Line(code.Line), code.Message)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// maxChunkName is the maximum length of a chunk's name in errors. As in Lua it includes the terminating NUL.
const maxChunkName = 60

// chunkName returns the name of a chunk as it appears in errors. A name that begins with "=" or "@" loses that prefix, and if it is too
// long, its end ("=") or its beginning ("@") is cut off. Any other name is source code, of which the first line is shown. Each function
// stores the name, and each error repeats it, so its length is limited as in Lua.
func chunkName(name string) string {
	const dots = "..."
	switch {
	case strings.HasPrefix(name, "="):
		return strings.Clone(name[1:min(len(name), maxChunkName)])
	case strings.HasPrefix(name, "@"):
		const maxLen = maxChunkName - len(` '...' `) - 1
		name = name[1:]
		if len(name) > maxLen {
			return dots + name[len(name)-maxLen:]
		}
		return strings.Clone(name)
	}
	const maxLen = maxChunkName - len(` [string "..."] `) - 1
	line := name[:min(len(name), maxLen)]
	if end := strings.IndexAny(line, "\r\n"); end >= 0 {
		line = line[:end]
	}
	if len(line) < len(name) {
		line += dots
	}
	return `[string "` + line + `"]`
}

// chunkNameLevel0 is like chunkName, but for feature levels below 2, where a name that begins with "=" or "@" has no maximum length.
func chunkNameLevel0(name string) string {
	if name != "" && (name[0] == '=' || name[0] == '@') {
		return name[1:]
	}
	const maxLen = maxChunkName - len(`[string "..."]`) - 1
	line, _, _ := strings.Cut(name[:min(len(name), maxLen)], "\n")
	if len(line) < len(name) {
		line += "..."
	}
	return `[string "` + line + `"]`
}
