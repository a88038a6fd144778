package document

import (
	"iter"
	"strconv"
)

// Limits of a document.
const (
	// MaxNesting is the number of arrays and objects that may enclose a value. Counting the value itself, that makes 128 levels. Redis
	// cannot load a deeper document.
	MaxNesting = 127
	// MaxSize is the largest Size of a document. Escapes can make its JSON text six times as long, which is still within the 512 MB limit
	// on a string in an RDB file.
	MaxSize = 80 << 20
)

// maxPacked is the Size above which a value is large: it has its own memory, and is a tree unless it is a string.
const maxPacked = 1024

// A Kind is the type of a value.
type Kind uint8

// The kinds. An integer beyond the range of int64 is a Float; see Node.IsInteger.
const (
	Null Kind = iota
	Bool
	Int
	Float
	String
	Array
	Object
)

// The first byte of a packed value. An Int has no tag: it begins with a digit or a minus.
const (
	tagNull     = 'n'
	tagFalse    = 'f'
	tagTrue     = 't'
	tagUnsigned = 'u'  // followed by the digits of an integer that only uint64 can hold
	tagFloat    = '.'  // followed by the result of appendFloat
	tagString   = '"'  // followed by bytes that need no escapes in text
	tagEscaped  = '\\' // followed by bytes, some of which need escapes
	tagArray    = '['
	tagObject   = '{'
)

// A Node is a JSON value. The zero Node is null. A Node of a Document, and the bytes that it returns, are valid until the Document changes.
type Node struct {
	packed []byte
	tree   *tree
}

// NewBool returns the JSON value true or false.
func NewBool(b bool) Node { return Node{packed: []byte{boolTag(b)}} }

func boolTag(b bool) byte {
	if b {
		return tagTrue
	}
	return tagFalse
}

// NewInt returns an integer.
func NewInt(i int64) Node { return Node{packed: strconv.AppendInt(nil, i, 10)} }

// NewFloat returns a Float with the value f, which must be finite.
func NewFloat(f float64) Node { return Node{packed: appendFloat([]byte{tagFloat}, f)} }

// NewString returns a String that holds the concatenation of texts, which must be valid UTF-8.
func NewString(texts ...[]byte) Node {
	size := 1
	for _, text := range texts {
		size += len(text)
	}
	packed := make([]byte, 1, size)
	for _, text := range texts {
		packed = append(packed, text...)
	}
	packed[0] = stringTag(packed[1:])
	return Node{packed: packed}
}

func stringTag(s []byte) byte {
	if plainPrefix(s) < len(s) {
		return tagEscaped
	}
	return tagString
}

// Emptied returns an empty array for an array, and an empty object for an object.
func (n Node) Emptied() Node { return Node{packed: []byte{n.tag()}} }

func (n Node) tag() byte {
	switch {
	case len(n.packed) > 0:
		return n.packed[0]
	case n.tree != nil:
		return n.tree.tag
	}
	return tagNull
}

// Kind returns the type of the value.
func (n Node) Kind() Kind {
	switch n.tag() {
	case tagNull:
		return Null
	case tagFalse, tagTrue:
		return Bool
	case tagFloat, tagUnsigned:
		return Float
	case tagString, tagEscaped:
		return String
	case tagArray:
		return Array
	case tagObject:
		return Object
	}
	return Int
}

// IsNumber reports whether the value is an Int or a Float.
func (n Node) IsNumber() bool { return n.Kind() == Int || n.Kind() == Float }

// IsInteger reports whether the value is an Int, or a Float that was written as an integer and fits uint64. Both print exactly.
func (n Node) IsInteger() bool { return n.Kind() == Int || n.tag() == tagUnsigned }

// IsContainer reports whether the value is an array or an object.
func (n Node) IsContainer() bool { return n.tag() == tagArray || n.tag() == tagObject }

// Bool reports whether the value is true.
func (n Node) Bool() bool { return n.tag() == tagTrue }

// Int returns the value of an Int, and 0 for other kinds.
func (n Node) Int() (i int64) {
	if n.Kind() == Int {
		i, _ = strconv.ParseInt(string(n.packed), 10, 64) // cannot fail: this package wrote the digits
	}
	return i
}

// Float returns the value of an Int or a Float, and 0 for other kinds.
func (n Node) Float() float64 {
	if n.Kind() != Float {
		return float64(n.Int())
	}
	f, _ := strconv.ParseFloat(string(n.packed[1:]), 64) // cannot fail: this package wrote the digits
	return f
}

// Text returns the bytes of a String, without quotes and escapes, and nil for other kinds. The caller must not change them.
func (n Node) Text() []byte {
	if n.Kind() != String {
		return nil
	}
	return n.packed[1:len(n.packed):len(n.packed)]
}

// Len returns the number of elements of an array, members of an object, or bytes of a string. It is 0 for other kinds.
func (n Node) Len() int {
	switch {
	case n.tree != nil:
		return int(n.tree.root.count)
	case n.IsContainer():
		return n.run().count(n.layout())
	}
	return len(n.Text())
}

// Size returns the value's size in bytes when packed, which is about the length of its text. It takes constant time.
func (n Node) Size() int {
	if n.tree != nil {
		return n.tree.size
	}
	return len(n.packed)
}

func (n Node) isLarge() bool { return n.Size() > maxPacked }

// Nesting returns 0 for a scalar, and for a container one more than the nesting of its deepest child. It visits all values.
func (n Node) Nesting() (deepest int) {
	if !n.IsContainer() {
		return 0
	}
	for e := range n.stored {
		deepest = max(deepest, e.value.Nesting())
	}
	return deepest + 1
}

// A Step leads from a container to one of its children.
type Step struct {
	Name  []byte // the name of an object's member; nil for an array
	Index int    // the index of an array's element; a negative index counts from the end, and is clamped to the first element
}

// A Location leads from the root to a value.
type Location []Step

// Child returns the member or element that a step names.
func (n Node) Child(s Step) (child Node, found bool) {
	e, found := n.find(s)
	return e.value, found
}

// At returns the value at a location below n, and counts the work.
func (n Node) At(at Location, m Meter) (_ Node, found bool) {
	for _, s := range at {
		m.Spend(n.WorkChild(s))
		n, found = n.Child(s)
		if !found {
			return Node{}, false
		}
	}
	return n, true
}

// Children iterates over the elements of an array or the members of an object, in order. A scalar has none.
func (n Node) Children() iter.Seq2[Step, Node] {
	return func(yield func(Step, Node) bool) {
		i := -1
		n.ordered(func(e entry) bool {
			i++
			return yield(Step{Name: e.name.Text(), Index: i}, e.value)
		})
	}
}

// Elements is like Children without the steps.
func (n Node) Elements() iter.Seq[Node] {
	return func(yield func(Node) bool) { n.ordered(func(e entry) bool { return yield(e.value) }) }
}

// Range iterates over the elements of an array whose indexes are in [from, to).
func (n Node) Range(from, to int) iter.Seq2[int, Node] {
	return func(yield func(int, Node) bool) {
		i := from - 1
		n.storedFrom(from, func(e entry) bool {
			i++
			return i < to && yield(i, e.value)
		})
	}
}
