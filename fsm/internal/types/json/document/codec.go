package document

import (
	"math"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// The versions of the type in RDB files.
const (
	versionItems   = 0 // RedisJSON 1: each value is saved as separate items; see readItems
	versionIndexed = 2 // JSON text, optionally followed by two strings that name an index
	versionText    = 3 // JSON text; up to Redis 8.6, and Valkey
	versionCBOR    = 4 // Redis 8.8 and later
)

// Codec returns how documents are stored in RDB files.
func Codec() module.Codec {
	return module.Codec{Name: "ReJSON-RL", Version: versionText, Newest: versionCBOR, Load: load, AddPiece: addPiece}
}

// Codec returns the codec that all documents share.
func (*Document) Codec() module.Codec { return Codec() }

// Save writes the text of the document.
func (d *Document) Save(w *snapshot.ModuleWriter) {
	w.String(d.root.AppendJSON(make([]byte, 0, d.root.Size()+d.root.Size()/4)))
}

// CreateCommand implements module.Creatable.
func (d *Document) CreateCommand(key []byte) (name string, args [][]byte, last func(emit func([]byte))) {
	return "JSON.SET", [][]byte{key, []byte("$")}, d.root.streamJSON
}

func load(r *snapshot.ModuleReader, _ *value.Memory) (module.Value, error) {
	root, err := readRoot(r, r)
	if err != nil {
		return nil, err
	}
	if root.Size() > MaxSize {
		return nil, errTooLarge
	}
	return New(root), nil
}

func readRoot(r *snapshot.ModuleReader, m Meter) (Node, error) {
	switch r.ID().Version {
	case versionItems:
		b := builder{meter: m}
		if err := readItems(&b, r, 0); err != nil {
			return Node{}, err
		}
		return b.result(), nil
	case versionIndexed:
		root, err := Parse(r.String(), m)
		if r.Unsigned() > 0 { // skip the names of the index
			_ = r.String()
			_ = r.String()
		}
		return root, err
	case versionText:
		return Parse(r.String(), m)
	case versionCBOR:
		return parseCBOR(r.String(), m)
	}
	return Node{}, errVersion
}

// In versionItems, one of these numbers precedes each value and each member.
const (
	itemNull = 1 << iota
	itemString
	itemFloat
	itemInt
	itemBool
	itemObject
	itemArray
	itemMember
)

func readItems(b *builder, r *snapshot.ModuleReader, nesting int) error {
	switch r.Unsigned() {
	case itemNull:
		b.literal(tagNull)
	case itemBool:
		b.literal(boolTag(string(r.String()) == "1"))
	case itemInt:
		b.int(r.Signed())
	case itemFloat:
		return b.checkedFloat(r.Double())
	case itemString:
		return b.checkedString(r.String())
	case itemArray:
		return readChildren(b, r, tagArray, nesting+1)
	case itemObject:
		return readChildren(b, r, tagObject, nesting+1)
	default: // also reached after an error in r
		return errMalformed
	}
	return nil
}

func readChildren(b *builder, r *snapshot.ModuleReader, tag byte, nesting int) error {
	if nesting > MaxNesting {
		return errTooDeep
	}
	at := b.begin(tag)
	for range r.Unsigned() {
		if tag == tagObject && (r.Unsigned() != itemMember || b.checkedString(r.String()) != nil) {
			return errMalformed
		}
		if err := readItems(b, r, nesting); err != nil {
			return err
		}
	}
	b.end(at)
	return nil
}

func (b *builder) checkedFloat(f float64) error {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return errNotJSON
	}
	b.meter.Spend(workFloat)
	b.float(f)
	return nil
}

func (b *builder) checkedString(s []byte) error {
	if !utf8.Valid(s) {
		return errNotJSON
	}
	at := b.begin(stringTag(s))
	b.data = append(b.data, s...)
	b.end(at)
	return nil
}
