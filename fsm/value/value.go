package value

import "github.com/redraftdb/redraft/fsm/value/listpack"

// Value is a single string in a collection: a list element, a hash field or value, or a set member. It may be stored as an integer. See
// listpack.Value.
type Value = listpack.Value

// Text returns a Value that refers to b without copying it.
func Text(b []byte) Value { return listpack.Text(b) }

// Number returns the Value whose text is the decimal form of n.
func Number(n int64) Value { return listpack.Number(n) }

// Matcher returns a function that reports whether a value's text is b.
func Matcher(b []byte) func(v Value) bool { return listpack.Matcher(b) }
