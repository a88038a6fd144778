package lua

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/yuin/gopher-lua/ast"

	"github.com/redraftdb/redraft/fsm/lua/internal/chunk"
)

// maxSyntaxDepth is the maximum depth of the syntax tree, since the compiler is recursive.
const maxSyntaxDepth = 1000

// syntaxWalk walks the syntax tree before it is compiled, for three purposes:
//
//   - It determines the depth of the tree.
//   - It rewrites numbers that the compiler would read differently from Lua: in Lua, 010 is ten.
//   - It estimates how long the compiler will take to look up names and constants. For each use, the compiler searches the
//     visible variables, including those of the enclosing functions, and the constants of the function. Without a limit, a source of
//     one MiB can take a minute.
//
// With Limits.Large it also finds what the compiler would get wrong in a large function.
type syntaxWalk struct {
	large bool // see Limits.Large
	depth int
	err   error // the limit that the source exceeds

	functionWalk
	locals    int // upper bound on the number of visible variables
	lookups   int
	operators int // arithmetic operators directly above the current expression; the compiler tries to fold it once per operator

	costlyLiterals []*ast.Expr // literals of the functions that have more than fewConstants constants
	nodes          int         // statements and expressions so far
	longLoop       bool        // a jump backwards may be too long

	foldPowers   bool // whether to call foldPower
	powersDiffer bool // package math has a different result for a folded power
}

// functionWalk is the part of a syntaxWalk that belongs to the current function.
type functionWalk struct {
	constants map[string]struct{} // including variable names
	literals  []*ast.Expr
	labels    int  // upper bound on the number of jump targets
	longTable bool // a constructor has more than chunk.ShortTable fields
}

const (
	lookupsPerStep = 4
	maxLookups     = 100_000_000 // half of this allows 10,000 different constants in one function
	fewConstants   = 32          // for a function with at most this many constants, chunk.Literals would save little

	instructionsPerNode = 6 // upper bound on the instructions that a statement or an expression compiles to
)

var (
	errLookups     = errors.New("chunk has too many names and constants in one function")
	errSyntaxDepth = errors.New("chunk has too many syntax levels")
)

// checkLookups returns an error if the compiler would take too long to look up names and constants.
func checkLookups(steps int, rules Limits) error {
	const limit = maxLookups / lookupsPerStep
	switch {
	case steps <= limit || !rules.CountAll:
		return nil
	case rules.Large:
		return fmt.Errorf("%w: looking them up takes %d steps, and the limit is %d", errLookups, steps, limit)
	}
	return errLookups
}

// countLookup counts a use of a name or a constant.
func (w *syntaxWalk) countLookup(text string) {
	w.constants[text] = struct{}{}
	w.lookups += len(w.constants) + w.locals
}

// function walks a function.
func (w *syntaxWalk) function(f *ast.FunctionExpr) {
	locals := w.locals
	w.locals += len(f.ParList.Names) + 1
	w.body(&f.Stmts)
	w.locals = locals
}

// body walks the statements of a function or of the chunk, which have their own constants.
func (w *syntaxWalk) body(list *[]ast.Stmt) {
	outer := w.functionWalk
	w.functionWalk = functionWalk{constants: map[string]struct{}{}}
	w.block(*list)
	if len(w.constants) > fewConstants {
		w.costlyLiterals = append(w.costlyLiterals, w.literals...)
	}
	if w.large && w.labels > chunk.MaxJump {
		w.err = fmt.Errorf("function has too many branches: %d jump targets, more than %d", w.labels, chunk.MaxJump)
	}
	if w.large && w.longTable {
		*list = chunk.PrepareLongTables(*list)
	}
	w.functionWalk = outer
}

// loop walks the condition of a loop, if it has one, and its body.
func (w *syntaxWalk) loop(list []ast.Stmt, condition ...*ast.Expr) {
	before := w.nodes
	w.labels += 4
	w.expression(condition...)
	w.block(list)
	w.longLoop = w.longLoop || (w.nodes-before)*instructionsPerNode > chunk.MaxJump
}

// method counts a lookup for the name of a method, which is a constant too. name is empty if the call or definition is not of a method.
func (w *syntaxWalk) method(name string) {
	if w.large && name != "" {
		w.countLookup(name)
	}
}

// enter goes one level deeper and reports whether the walk continues.
func (w *syntaxWalk) enter() bool {
	w.depth++
	if w.depth > maxSyntaxDepth {
		w.err = errSyntaxDepth
		if w.large {
			w.err = fmt.Errorf("%w: more than %d", errSyntaxDepth, maxSyntaxDepth)
		}
	}
	return w.err == nil
}

func (w *syntaxWalk) block(list []ast.Stmt) {
	locals := w.locals
	w.nodes += len(list)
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
		w.labels++
		w.longLoop = true
		w.countLookup(s.Name)
		w.locals++ // each goto searches the labels
	case *ast.FuncCallStmt:
		w.expression(&s.Expr)
	case *ast.DoBlockStmt:
		w.block(s.Stmts)
	case *ast.WhileStmt:
		w.loop(s.Stmts, &s.Condition)
	case *ast.RepeatStmt:
		w.loop(s.Stmts, &s.Condition)
	case *ast.IfStmt:
		w.labels += 3
		w.expression(&s.Condition)
		w.block(s.Then)
		w.block(s.Else)
	case *ast.NumberForStmt:
		w.expression(&s.Init, &s.Limit, &s.Step)
		w.locals += 4
		w.loop(s.Stmts)
	case *ast.GenericForStmt:
		w.expressions(s.Exprs)
		w.locals += 3 + len(s.Names)
		w.loop(s.Stmts)
	case *ast.FuncDefStmt:
		w.expression(&s.Name.Func, &s.Name.Receiver)
		w.method(s.Name.Method)
		w.function(s.Func)
	case *ast.ReturnStmt:
		w.expressions(s.Exprs)
	}
}

func (w *syntaxWalk) expressions(list []ast.Expr) {
	for i := range list {
		w.expression(&list[i])
	}
}

// expression walks expressions, each of which may be nil.
func (w *syntaxWalk) expression(list ...*ast.Expr) {
	for _, e := range list {
		operators := w.operators
		if w.large && *e != nil {
			w.countNode(e)
		}
		if w.enter() {
			w.children(*e)
		}
		w.depth--
		w.operators = operators
	}
}

// countNode updates the counts for an expression that are needed only with Limits.Large.
func (w *syntaxWalk) countNode(e *ast.Expr) {
	operators := w.operators
	w.nodes++
	w.lookups += lookupsPerStep * operators
	w.operators = 0
	switch node := (*e).(type) {
	case *ast.NumberExpr, *ast.StringExpr:
		w.literals = append(w.literals, e)
	case *ast.ArithmeticOpExpr, *ast.UnaryMinusOpExpr:
		w.operators = operators + 1
	case *ast.LogicalOpExpr:
		w.labels += 4
	case *ast.RelationalOpExpr:
		w.labels++
	case *ast.FuncCallExpr:
		w.method(node.Method)
	case *ast.TableExpr:
		w.longTable = w.longTable || len(node.Fields) > chunk.ShortTable
	}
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
		w.expression(&e.Object, &e.Key)
	case *ast.TableExpr:
		for _, f := range e.Fields {
			w.expression(&f.Key, &f.Value)
		}
	case *ast.FuncCallExpr:
		w.expression(&e.Func, &e.Receiver)
		w.expressions(e.Args)
	case *ast.LogicalOpExpr:
		w.expression(&e.Lhs, &e.Rhs)
	case *ast.RelationalOpExpr:
		w.expression(&e.Lhs, &e.Rhs)
	case *ast.StringConcatOpExpr:
		w.expression(&e.Lhs, &e.Rhs)
	case *ast.ArithmeticOpExpr:
		w.expression(&e.Lhs, &e.Rhs)
		if w.foldPowers && e.Operator == "^" && w.err == nil { // after an error, the operands may be too deep for constantOf
			w.foldPower(e)
		}
	case *ast.UnaryMinusOpExpr:
		w.expression(&e.Expr)
	case *ast.UnaryNotOpExpr:
		w.expression(&e.Expr)
	case *ast.UnaryLenOpExpr:
		w.expression(&e.Expr)
	case *ast.FunctionExpr:
		w.function(e)
	}
}
