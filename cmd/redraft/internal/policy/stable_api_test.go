package policy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// api describes the exported names of a module, one line for each name, field and method:
//
//	fsm.New: func() *fsm.Machine
//	fsm.Machine: type struct
//	fsm.Machine.Used: pointer method func() int64
//	fsm.Setting: comparable
//
// A line changes only if a program that uses the name may no longer compile. So it has no names of parameters and no values of
// constants. An alias is described like the type that it stands for, so a type may move to another package if an alias stays behind.
type api struct {
	lines     []string
	aliases   map[string]string // the type that each alias stands for
	constants []*types.Const
}

// loadAPI describes all packages of the module in dir that other modules can import. It reads what the compiler has exported.
func loadAPI(dir string) (*api, error) {
	cmd := exec.Command("go", "list", "-export", "-json=ImportPath,Name,Export", "./...")
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as make builds the packages
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	a := &api{aliases: map[string]string{}}
	for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); {
		var p struct{ ImportPath, Name, Export string }
		if err := dec.Decode(&p); err != nil {
			return nil, err
		}
		if p.Name == "main" || slices.Contains(strings.Split(p.ImportPath, "/"), "internal") {
			continue
		}
		open := func(string) (io.ReadCloser, error) { return os.Open(p.Export) }
		pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(p.ImportPath)
		if err != nil {
			return nil, err
		}
		a.addPackage(pkg)
	}
	return a, nil
}

// resolve replaces the names in a line that have become aliases since it was written.
func (a *api) resolve(line string) string {
	name, description, _ := strings.Cut(line, ": ")
	return name + ": " + qualifiedName.ReplaceAllStringFunc(description, func(name string) string {
		if target, ok := a.aliases[name]; ok {
			return target
		}
		return name
	})
}

var qualifiedName = regexp.MustCompile(`\w[\w./-]*\.\w+`)

func (a *api) add(name, description string) { a.lines = append(a.lines, name+": "+description) }

func (a *api) addAliases(pkg *types.Package) {
	for _, name := range pkg.Scope().Names() {
		if o, ok := pkg.Scope().Lookup(name).(*types.TypeName); ok && o.IsAlias() {
			a.aliases[qualify(o)] = typeText(o.Type())
		}
	}
}

func (a *api) addPackage(pkg *types.Package) {
	// An exported name may use a type that is unexported or imported, such as json.RawMessage. These may also move and leave an alias.
	a.addAliases(pkg)
	for _, imported := range pkg.Imports() {
		a.addAliases(imported)
	}
	for _, name := range pkg.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		switch o := pkg.Scope().Lookup(name).(type) {
		case *types.Const:
			a.add(qualify(o), "const "+typeText(o.Type()))
			a.constants = append(a.constants, o)
		case *types.Var:
			a.add(qualify(o), "var "+typeText(o.Type()))
		case *types.Func:
			a.add(qualify(o), typeText(o.Type()))
		case *types.TypeName:
			a.addType(qualify(o), types.Unalias(o.Type()))
		}
	}
}

func (a *api) addType(name string, t types.Type) {
	kind := "type"
	if named, ok := t.(*types.Named); ok {
		kind += typeParameters(named.TypeParams())
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		a.add(name, kind+" struct")
		a.addFields(name, t, u, map[*types.Struct]bool{})
	case *types.Interface:
		a.add(name, kind+" interface "+methodNames(u))
	default:
		a.add(name, kind+" "+typeText(u))
	}
	if isComparableComposite(t) {
		a.add(name, "comparable")
	}
	ofValue := types.NewMethodSet(t)
	for m := range ofValue.Methods() {
		if m.Obj().Exported() {
			a.add(name+"."+m.Obj().Name(), "method "+typeText(m.Type()))
		}
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if m.Obj().Exported() && ofValue.Lookup(nil, m.Obj().Name()) == nil {
			a.add(name+"."+m.Obj().Name(), "pointer method "+typeText(m.Type()))
		}
	}
}

// isComparableComposite reports whether t is a struct or an array that works with == and as the key of a map. One new field ends that,
// even if it is unexported or nested. For all other types, the kind decides.
func isComparableComposite(t types.Type) bool {
	switch t.Underlying().(type) {
	case *types.Struct, *types.Array:
		return types.Comparable(t)
	}
	return false
}

// addFields adds the fields of s that can be selected from outer. s is the struct of outer, or is embedded in it.
func (a *api) addFields(name string, outer types.Type, s *types.Struct, seen map[*types.Struct]bool) {
	seen[s] = true
	for f := range s.Fields() {
		if selected, _, _ := types.LookupFieldOrMethod(outer, true, nil, f.Name()); f.Exported() && selected == f {
			a.add(name+"."+f.Name(), "field "+typeText(f.Type()))
		}
		t := f.Type()
		if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
			t = pointer.Elem()
		}
		if inner, ok := t.Underlying().(*types.Struct); ok && f.Embedded() && !seen[inner] {
			a.addFields(name, outer, inner, seen)
		}
	}
}

// methodNames lists the methods of an interface, because one more would break the types of users that implement it. Users cannot
// implement an interface that has an unexported method, so that may grow.
func methodNames(i *types.Interface) string {
	if !i.IsMethodSet() {
		return strings.TrimPrefix(i.String(), "interface")
	}
	var names []string
	for m := range i.Methods() {
		if !m.Exported() {
			return "with unexported methods"
		}
		names = append(names, m.Name())
	}
	return "{" + strings.Join(names, ", ") + "}"
}

// qualify returns a name with the path of its package, which is relative for the packages of the module.
func qualify(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return strings.TrimPrefix(o.Pkg().Path(), module) + "." + o.Name()
}

// typeText writes a type without aliases and without the names of parameters.
func typeText(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return types.Typ[t.Kind()].Name() // uint8 for byte
	case *types.Named:
		if t.TypeArgs().Len() > 0 {
			return qualify(t.Obj()) + "[" + joinTexts(slices.Collect(t.TypeArgs().Types()), typeText) + "]"
		}
		return qualify(t.Obj())
	case *types.TypeParam:
		return fmt.Sprint("$", t.Index())
	case *types.Pointer:
		return "*" + typeText(t.Elem())
	case *types.Slice:
		return "[]" + typeText(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), typeText(t.Elem()))
	case *types.Map:
		return "map[" + typeText(t.Key()) + "]" + typeText(t.Elem())
	case *types.Chan:
		return map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + typeText(t.Elem())
	case *types.Signature:
		return signatureText(t)
	case *types.Struct:
		return "struct{" + joinTexts(slices.Collect(t.Fields()), func(f *types.Var) string { return f.Name() + " " + typeText(f.Type()) }) + "}"
	case *types.Interface:
		if t.IsMethodSet() {
			return "interface{" + joinTexts(slices.Collect(t.Methods()), func(m *types.Func) string { return m.Name() + " " + typeText(m.Type()) }) + "}"
		}
	}
	return t.String()
}

func signatureText(s *types.Signature) string {
	last := s.Params().Len() - 1
	variable := func(v *types.Var) string {
		if s.Variadic() && v == s.Params().At(last) {
			return "..." + strings.TrimPrefix(typeText(v.Type()), "[]")
		}
		return typeText(v.Type())
	}
	text := "func" + typeParameters(s.TypeParams()) + "(" + joinTexts(slices.Collect(s.Params().Variables()), variable) + ")"
	results := joinTexts(slices.Collect(s.Results().Variables()), variable)
	if s.Results().Len() > 1 {
		results = "(" + results + ")"
	}
	return strings.TrimSpace(text + " " + results)
}

func typeParameters(list *types.TypeParamList) string {
	if list.Len() == 0 {
		return ""
	}
	return "[" + joinTexts(slices.Collect(list.TypeParams()), func(p *types.TypeParam) string { return typeText(p) + " " + typeText(p.Constraint()) }) + "]"
}

func joinTexts[T any](list []T, text func(T) string) string {
	var texts []string
	for _, item := range list {
		texts = append(texts, text(item))
	}
	return strings.Join(texts, ", ")
}
