package vm

import (
	"reflect"
	"strings"
	"testing"

	lua "github.com/yuin/gopher-lua"
)

// TestLayout compares the types in layout.go with those of gopher-lua.
func TestLayout(t *testing.T) {
	t.Parallel()
	state := reflect.TypeFor[lua.LState]()
	same(t, state, reflect.TypeFor[State]())
	field := func(of reflect.Type, name string) reflect.Type {
		f, ok := of.FieldByName(name)
		if !ok {
			t.Fatalf("%v has no field %s", of, name)
		}
		return f.Type
	}
	same(t, field(state, "reg").Elem(), reflect.TypeFor[Registry]())
	same(t, field(state, "currentFrame").Elem(), reflect.TypeFor[Frame]())
	same(t, field(state, "uvcache").Elem(), reflect.TypeFor[Upvalue]())
	same(t, reflect.TypeFor[lua.LTable](), reflect.TypeFor[Table]())
}

// same fails the test unless the fields of both types have the same offsets, sizes and kinds, and corresponding
// names.
func same(t *testing.T, real, ours reflect.Type) {
	t.Helper()
	if real.NumField() != ours.NumField() || real.Size() != ours.Size() {
		t.Errorf("%v has %d fields and %d bytes, but %v has %d and %d", real, real.NumField(), real.Size(),
			ours, ours.NumField(), ours.Size())
		return
	}
	named := map[string]string{ // gopher-lua's names and those in layout.go
		"G": "global", "Panic": "panicking", "reg": "registry", "uvcache": "upvalues", "ctx": "context",
		"ctxCancelFn": "cancel", "Idx": "index", "Fn": "function", "Pc": "pc", "NArgs": "nargs", "NRet": "nret",
		"TailCall": "tailCalls",
	}
	for i := range real.NumField() {
		r, o := real.Field(i), ours.Field(i)
		name := r.Name
		if n, ok := named[name]; ok {
			name = n
		}
		if o.Name != "_" && !strings.EqualFold(name, o.Name) || r.Offset != o.Offset || r.Type.Size() != o.Type.Size() || !alike(r.Type, o.Type) {
			t.Errorf("%v.%s %v at %d does not match %v.%s %v at %d", real, r.Name, r.Type, r.Offset, ours, o.Name, o.Type, o.Offset)
		}
	}
}

// alike reports whether layout.go may use the kind of ours for a field of the type real.
func alike(real, ours reflect.Type) bool {
	switch {
	case real.Kind() == reflect.Interface:
		return ours.Kind() == reflect.Interface || ours.Kind() == reflect.Array
	case real.Kind() == reflect.Pointer:
		return ours.Kind() == reflect.Pointer || ours.Kind() == reflect.UnsafePointer
	}
	return real.Kind() == ours.Kind()
}
