package policy

import (
	"fmt"
	"go/ast"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A type or a package that passes one of these limits has several concerns, and each should get its own. Do not cut it in two at random.
const (
	maxFields  = 25 // of a struct, with those of the module's structs that it embeds
	maxMethods = 60 // that a type declares
	maxFiles   = 40 // of a package, without tests
)

// tooLarge lists what still has to be split. Nothing may be added.
func tooLarge() []string {
	return []string{
		"fields of cluster.Options",
		"fields of cluster.Status",
		"fields of cluster.group",
		"fields of cluster.leaseGroup",
		"fields of cluster.memberRequests",
		"fields of cluster.positionsGroup",
		"fields of cluster.proposalGroup",
		"fields of cluster.registration",
		"fields of cmd/redraft/metrics.sample",
		"fields of fsm.Machine",
		"fields of fsm.commandContext",
		"fields of fsm.state",
		"fields of fsm/lua.Engine",
		"fields of server/controller.host",
		"fields of server/controller.hostedCopy",
		"fields of server/internal/core.Status",
		"fields of server/migrator.loader",
		"files of cluster",
		"files of fsm",
		"files of fsm/lua",
		"methods of cluster.Node",
		"methods of fsm.Machine",
		"methods of fsm/keyspace.Database",
		"methods of fsm/lua.Engine",
		"methods of snapshot.Reader",
	}
}

// TestLimits: only what tooLarge lists may pass a limit, and what no longer does must leave that list.
func TestLimits(t *testing.T) {
	t.Parallel()
	over := map[string]string{}
	limit := func(what string, count, most int) {
		if count > most {
			over[what] = fmt.Sprintf("%d, want at most %d", count, most)
		}
	}
	all := typeSizes{}
	for _, p := range listPackages(t) {
		limit("files of "+p.name(), len(p.GoFiles), maxFiles)
		for _, f := range parsePackage(t, p) {
			all.addFile(p.name(), f.syntax)
		}
	}
	for name, size := range all {
		if !size.isAlias {
			limit("fields of "+name, all.fields(name, nil), maxFields)
			limit("methods of "+name, size.methods, maxMethods)
		}
	}
	for _, what := range tooLarge() {
		if over[what] == "" {
			t.Errorf("the %s are within the limit now: remove them from tooLarge", what)
		}
		delete(over, what)
	}
	for _, what := range slices.Sorted(maps.Keys(over)) {
		t.Errorf("%s: %s", what, over[what])
	}
}

// typeSizes has the sizes of types, by names such as "server/resp.Conn".
type typeSizes map[string]*typeSize

type typeSize struct {
	isAlias         bool
	fields, methods int
	embedded        []string // of an alias: its target
}

func (all typeSizes) of(name string) *typeSize {
	if all[name] == nil {
		all[name] = new(typeSize)
	}
	return all[name]
}

// fields counts the fields of a type. outer are the types that embed it. What is no struct of the module counts as one field.
func (all typeSizes) fields(name string, outer []string) int {
	size := all[name]
	if size == nil || slices.Contains(outer, name) {
		return 1
	}
	count := size.fields
	for _, inner := range size.embedded {
		count += all.fields(inner, append(outer, name))
	}
	return max(count, 1)
}

// addFile adds the types and methods that a file of package pkg declares.
func (all typeSizes) addFile(pkg string, f *ast.File) {
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv != nil {
				all.of(typeName(pkg, f, n.Recv.List[0].Type)).methods++
			}
			return false
		case *ast.TypeSpec:
			size := all.of(pkg + "." + n.Name.Name)
			switch t := n.Type.(type) {
			case *ast.InterfaceType:
				size.methods = t.Methods.NumFields()
			case *ast.StructType:
				for _, field := range t.Fields.List {
					if size.fields += len(field.Names); field.Names == nil {
						size.embedded = append(size.embedded, typeName(pkg, f, field.Type))
					}
				}
			default:
				size.isAlias, size.embedded = n.Assign.IsValid(), []string{typeName(pkg, f, t)}
			}
		}
		return true
	})
}

// typeName returns the name of the type that an expression in a file of package pkg means, or "" if it has none.
func typeName(pkg string, f *ast.File, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.StarExpr:
		return typeName(pkg, f, e.X)
	case *ast.IndexExpr:
		return typeName(pkg, f, e.X)
	case *ast.IndexListExpr:
		return typeName(pkg, f, e.X)
	case *ast.Ident:
		return pkg + "." + e.Name
	case *ast.SelectorExpr:
		for _, i := range f.Imports {
			imported, _ := strconv.Unquote(i.Path.Value)
			if name := e.X.(*ast.Ident).Name; i.Name == nil && path.Base(imported) == name || i.Name != nil && i.Name.Name == name {
				return strings.TrimPrefix(imported, module) + "." + e.Sel.Name
			}
		}
	}
	return ""
}
