package policy

import (
	"go/ast"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestDeterministic: the state machine must depend only on its log. So its packages must not use clocks, random numbers, the
// operating system, concurrency, or the iteration order of maps.
func TestDeterministic(t *testing.T) {
	// Reads update access times in the cells. These belong to one node, and no replicated data depend on them.
	words := filepath.Join("fsm", "arena", "word.go")
	// The work and memory of scripts must be counted in the same way on all nodes. gopher-lua does not export enough for that.
	insight := []string{filepath.Join("fsm", "lua", "internal", "vm", "layout.go"), filepath.Join("fsm", "lua", "memory.go")}
	// Like components, these keep something that belongs to one node: counters, marks of use, a dictionary that is loaded late, a cache.
	nodeLocal := []string{"fsm/internal/types/search", "fsm/internal/types/search/catalog", "fsm/internal/types/search/text/chinese",
		"fsm/internal/types/tdigest"}
	banned := []string{"os", "log", "net", "math/rand", "crypto/rand", "runtime", "syscall", "unsafe"}
	for _, p := range listPackages(t) {
		name := p.name()
		if name != "snapshot" && name != "fsm" && !strings.HasPrefix(name, "fsm/") {
			continue
		}
		if slices.Contains([]string{"fsm/redistest", "fsm/internal/testsize", "fsm/internal/machinetest", "fsm/internal/componenttest"}, name) {
			continue // these start processes or read the environment, and only tests may import them
		}
		maps := map[string]bool{}
		files := parsePackage(t, p)
		for _, f := range files {
			collectMaps(f.syntax, maps)
		}
		for _, f := range files {
			for _, spec := range f.syntax.Imports {
				path, _ := strconv.Unquote(spec.Path.Value)
				if f.name == words && (path == "unsafe" || path == "sync/atomic") || path == "unsafe" && slices.Contains(insight, f.name) {
					continue
				}
				if path == "unicode" {
					t.Errorf("%s imports unicode, whose tables change with the version of Go; see package lettercase", f.name)
				}
				for _, b := range banned {
					if path == b || strings.HasPrefix(path, b+"/") {
						t.Errorf("%s imports %s, which is not deterministic", f.name, path)
					}
				}
			}
			if name != "snapshot" && name != "fsm/internal/machine" && f.name != words {
				f.inspectSynchronization(t, strings.HasPrefix(name, componentsDir) || slices.Contains(nodeLocal, name))
			}
			f.inspectDeterminism(t, maps)
		}
	}
}

// inspectSynchronization reports uses of the packages sync and sync/atomic. Only the core of the machine has locks. A component may keep
// pools, and atomic copies of its state for readers that take no lock.
func (f *goFile) inspectSynchronization(t *testing.T, isComponent bool) {
	ast.Inspect(f.syntax, func(n ast.Node) bool {
		selector, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		pkg, ok := selector.X.(*ast.Ident)
		if !ok || pkg.Name != "sync" && pkg.Name != "atomic" {
			return true
		}
		lockFree := pkg.Name == "atomic" || selector.Sel.Name == "Pool" || selector.Sel.Name == "OnceValue"
		if !isComponent || !lockFree {
			t.Errorf("%s: uses %s.%s, but synchronization belongs in package machine", f.at(n), pkg.Name, selector.Sel.Name)
		}
		return true
	})
}

func (f *goFile) inspectDeterminism(t *testing.T, maps map[string]bool) {
	ast.Inspect(f.syntax, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			t.Errorf("%s: starts a goroutine", f.at(n))
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == "time" &&
				slices.Contains([]string{"Now", "Since", "Until", "Sleep", "After", "NewTimer", "NewTicker", "Tick"}, n.Sel.Name) {
				t.Errorf("%s: uses time.%s", f.at(n), n.Sel.Name)
			}
		case *ast.RangeStmt:
			if name := lastName(n.X); maps[name] {
				t.Errorf("%s: iterates over %s, which is a map", f.at(n), name)
			}
		}
		return true
	})
}

// collectMaps adds the names of variables, parameters and fields that are maps. If a name is a map in one place and something
// else in another, it counts as a map.
func collectMaps(f *ast.File, maps map[string]bool) {
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			if _, ok := n.Type.(*ast.MapType); ok {
				for _, name := range n.Names {
					maps[name.Name] = true
				}
			}
		case *ast.ValueSpec:
			_, ok := n.Type.(*ast.MapType)
			for i, name := range n.Names {
				if ok || i < len(n.Values) && makesMap(n.Values[i]) {
					maps[name.Name] = true
				}
			}
		case *ast.AssignStmt:
			for i, left := range n.Lhs {
				if name := lastName(left); name != "" && i < len(n.Rhs) && makesMap(n.Rhs[i]) {
					maps[name] = true
				}
			}
		}
		return true
	})
}

// makesMap reports whether an expression creates a map. It considers only the syntax.
func makesMap(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.CompositeLit:
		_, ok := e.Type.(*ast.MapType)
		return ok
	case *ast.CallExpr:
		if f, ok := e.Fun.(*ast.Ident); ok && f.Name == "make" && len(e.Args) > 0 {
			_, ok := e.Args[0].(*ast.MapType)
			return ok
		}
	}
	return false
}

func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

// TestNoHiddenState: importing a package must have no side effects, and package-level variables must not change.
func TestNoHiddenState(t *testing.T) {
	const undoesInit = "cluster/internal/stdlog" // its init function reverts the side effect of a library
	for _, p := range listPackages(t) {
		vars := map[string]bool{}
		files := parsePackage(t, p)
		for _, f := range files {
			for _, d := range f.syntax.Decls {
				if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv == nil && fn.Name.Name == "init" && p.name() != undoesInit {
					t.Errorf("%s: has an init function", f.at(fn))
				}
				if g, ok := d.(*ast.GenDecl); ok && g.Tok == token.VAR {
					for _, s := range g.Specs {
						for _, name := range s.(*ast.ValueSpec).Names {
							vars[name.Name] = name.Name != "_"
						}
					}
				}
			}
		}
		for _, f := range files {
			f.changed(func(e ast.Expr) {
				if name := rootName(e); vars[name] {
					t.Errorf("%s: changes the package-level variable %s", f.at(e), name)
				}
			})
		}
	}
}

// changed calls report for each expression to which the functions of the file assign a value, or whose address they take.
func (f *goFile) changed(report func(ast.Expr)) {
	ast.Inspect(f.syntax, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, left := range n.Lhs {
				if n.Tok != token.DEFINE {
					report(left)
				}
			}
		case *ast.IncDecStmt:
			report(n.X)
		case *ast.UnaryExpr:
			if n.Op == token.AND {
				report(n.X)
			}
		}
		return true
	})
}

// rootName returns the name of the variable to which an expression refers, or to a part of which it refers.
func rootName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.IndexExpr:
		return rootName(e.X)
	case *ast.SelectorExpr:
		return rootName(e.X)
	case *ast.StarExpr:
		return rootName(e.X)
	}
	return ""
}
