package lua

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// compile compiles source code. name is the chunk's name in errors. Before the compiler runs, pay is called with
// the steps that looking up names and constants will take, and may return an error. pay may be nil.
func compile(source, name string, pay func(steps int) error) (c compiledCode, err error) {
	if len(source) > maxSource {
		return c, fmt.Errorf("%s: chunk is longer than %d bytes", name, maxSource)
	}
	w := syntaxWalk{foldPowers: true}
	if c.portable, err = w.compile(source, name, pay); err != nil {
		return c, err
	}
	if c.plain = c.portable; w.powersDiffer {
		c.plain, err = new(syntaxWalk).compile(source, name, nil)
	}
	return c, err
}

// compile compiles source code after walking its syntax tree.
func (w *syntaxWalk) compile(source, name string, pay func(steps int) error) (*lua.FunctionProto, error) {
	statements, err := parse.Parse(strings.NewReader(source), name)
	if err != nil {
		return nil, syntaxError(err, name)
	}
	w.constants = map[string]struct{}{}
	w.block(statements)
	if w.tooDeep {
		return nil, fmt.Errorf("%s: chunk has too many syntax levels", name)
	}
	if pay != nil {
		if err := pay(w.lookups / lookupsPerStep); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	chunk, err := lua.Compile(statements, name)
	if err != nil {
		return nil, syntaxError(err, name)
	}
	chunk.IsVarArg &^= lua.VarArgNeedsArg // a chunk has no local arg, but the interpreter would build that table for each run
	return chunk, nil
}

// syntaxError returns a compiler error in Lua's format.
func syntaxError(err error, name string) error {
	var syntax *parse.Error
	var code *lua.CompileError
	switch {
	case errors.As(err, &syntax) && syntax.Pos.Line == parse.EOF:
		return fmt.Errorf("%s: %s near '<eof>'", name, syntax.Message)
	case errors.As(err, &syntax):
		return fmt.Errorf("%s:%d: %s near '%s'", name, syntax.Pos.Line, syntax.Message, syntax.Token)
	case errors.As(err, &code):
		return fmt.Errorf("%s:%d: %s", name, code.Line, code.Message)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// maxChunkName is the maximum length of a chunk's name in errors. As in Lua it includes the terminating NUL.
const maxChunkName = 60

// chunkName returns the name of a chunk in errors: what follows "=", the end of what follows "@", or the first
// line of the source. Each function stores it, and each error repeats it, so its length is limited as in Lua.
func chunkName(name string) string {
	const dots = "..."
	switch {
	case strings.HasPrefix(name, "="):
		return strings.Clone(name[1:min(len(name), maxChunkName)])
	case strings.HasPrefix(name, "@"):
		const most = maxChunkName - len(` '...' `) - 1
		if name = name[1:]; len(name) > most {
			return dots + name[len(name)-most:]
		}
		return strings.Clone(name)
	}
	const most = maxChunkName - len(` [string "..."] `) - 1
	line := name[:min(len(name), most)]
	if end := strings.IndexAny(line, "\r\n"); end >= 0 {
		line = line[:end]
	}
	if len(line) < len(name) {
		line += dots
	}
	return `[string "` + line + `"]`
}

// chunkNameLevel0 returns the chunk's name before feature level 2, which had no maximum length.
func chunkNameLevel0(name string) string {
	if name != "" && (name[0] == '=' || name[0] == '@') {
		return name[1:]
	}
	const most = maxChunkName - len(`[string "..."]`) - 1
	line, _, _ := strings.Cut(name[:min(len(name), most)], "\n")
	if len(line) < len(name) {
		line += "..."
	}
	return `[string "` + line + `"]`
}

// maxSyntaxDepth is the maximum depth of the syntax tree, since the compiler is recursive.
const maxSyntaxDepth = 1000

// syntaxWalk walks the syntax tree before it is compiled, for three purposes:
//
//   - It determines the depth of the tree.
//   - It rewrites numbers that the compiler would read differently from Lua: 010 is ten.
//   - It estimates how long the compiler will take to look up names and constants. For each use of one, the compiler searches the visible variables, including those of the enclosing
//     functions, and the constants of the function. Without a limit, a source of one MiB can take a minute.
type syntaxWalk struct {
	depth   int
	tooDeep bool

	constants map[string]struct{} // of the current function, including variable names
	locals    int                 // upper limit of the number of visible variables
	lookups   int

	foldPowers   bool // whether to call foldPower
	powersDiffer bool // package math has a different result for a folded power
}

const (
	lookupsPerStep = 4
	maxLookups     = 100_000_000 // half of it allows 10,000 different constants in one function
)

var errLookups = errors.New("chunk has too many names and constants in one function")

// checkLookups returns an error if names and constants would take the compiler too long.
func checkLookups(steps int) error {
	if steps > maxLookups/lookupsPerStep {
		return errLookups
	}
	return nil
}

// countLookup counts a use of a name or a constant.
func (w *syntaxWalk) countLookup(text string) {
	w.constants[text] = struct{}{}
	w.lookups += len(w.constants) + w.locals
}

// function walks the body of a function, which has constants of its own.
func (w *syntaxWalk) function(f *ast.FunctionExpr) {
	constants, locals := w.constants, w.locals
	w.constants = map[string]struct{}{}
	w.locals += len(f.ParList.Names) + 1
	w.block(f.Stmts)
	w.constants, w.locals = constants, locals
}

// enter goes one level deeper and reports whether the tree is not too deep yet.
func (w *syntaxWalk) enter() bool {
	w.depth++
	w.tooDeep = w.tooDeep || w.depth > maxSyntaxDepth
	return !w.tooDeep
}

func (w *syntaxWalk) block(list []ast.Stmt) {
	locals := w.locals
	if w.enter() {
		for _, s := range list {
			w.statement(s)
		}
	}
	w.locals = locals
	w.depth--
}

func (w *syntaxWalk) statement(s ast.Stmt) {
	switch s := s.(type) {
	case *ast.AssignStmt:
		w.expressions(s.Lhs)
		w.expressions(s.Rhs)
	case *ast.LocalAssignStmt:
		w.expressions(s.Exprs)
		w.locals += len(s.Names)
	case *ast.GotoStmt:
		w.countLookup(s.Label)
	case *ast.LabelStmt:
		w.countLookup(s.Name)
		w.locals++ // each goto searches the labels
	case *ast.FuncCallStmt:
		w.expression(s.Expr)
	case *ast.DoBlockStmt:
		w.block(s.Stmts)
	case *ast.WhileStmt:
		w.expression(s.Condition)
		w.block(s.Stmts)
	case *ast.RepeatStmt:
		w.expression(s.Condition)
		w.block(s.Stmts)
	case *ast.IfStmt:
		w.expression(s.Condition)
		w.block(s.Then)
		w.block(s.Else)
	case *ast.NumberForStmt:
		w.expressions([]ast.Expr{s.Init, s.Limit, s.Step})
		w.locals += 4
		w.block(s.Stmts)
	case *ast.GenericForStmt:
		w.expressions(s.Exprs)
		w.locals += 3 + len(s.Names)
		w.block(s.Stmts)
	case *ast.FuncDefStmt:
		w.expressions([]ast.Expr{s.Name.Func, s.Name.Receiver})
		w.function(s.Func)
	case *ast.ReturnStmt:
		w.expressions(s.Exprs)
	}
}

func (w *syntaxWalk) expressions(list []ast.Expr) {
	for _, e := range list {
		w.expression(e)
	}
}

func (w *syntaxWalk) expression(e ast.Expr) {
	if w.enter() {
		w.children(e)
	}
	w.depth--
}

func (w *syntaxWalk) children(e ast.Expr) {
	switch e := e.(type) {
	case *ast.NumberExpr:
		if f, ok := parseNumber(e.Value); ok {
			e.Value = strconv.FormatFloat(f, 'g', -1, 64)
		}
		w.countLookup(e.Value)
	case *ast.StringExpr:
		w.countLookup(e.Value)
	case *ast.IdentExpr:
		w.countLookup(e.Value)
	case *ast.AttrGetExpr:
		w.expressions([]ast.Expr{e.Object, e.Key})
	case *ast.TableExpr:
		for _, f := range e.Fields {
			w.expressions([]ast.Expr{f.Key, f.Value})
		}
	case *ast.FuncCallExpr:
		w.expressions([]ast.Expr{e.Func, e.Receiver})
		w.expressions(e.Args)
	case *ast.LogicalOpExpr:
		w.expressions([]ast.Expr{e.Lhs, e.Rhs})
	case *ast.RelationalOpExpr:
		w.expressions([]ast.Expr{e.Lhs, e.Rhs})
	case *ast.StringConcatOpExpr:
		w.expressions([]ast.Expr{e.Lhs, e.Rhs})
	case *ast.ArithmeticOpExpr:
		w.expressions([]ast.Expr{e.Lhs, e.Rhs})
		if w.foldPowers && e.Operator == "^" {
			w.foldPower(e)
		}
	case *ast.UnaryMinusOpExpr:
		w.expression(e.Expr)
	case *ast.UnaryNotOpExpr:
		w.expression(e.Expr)
	case *ast.UnaryLenOpExpr:
		w.expression(e.Expr)
	case *ast.FunctionExpr:
		w.function(e)
	}
}
