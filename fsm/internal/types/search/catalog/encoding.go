package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/lexicon"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/wire"
)

// docs/internals/formats/snapshot.md describes the bytes that this file writes.

var errFormat = errors.New("the search indexes are not in the form that this version writes")

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// Encode returns everything but the contents of the indexes. The result is empty if there has never been an index or a dictionary.
func (c *Catalog) Encode() []byte { return c.encode(func(l lease) lease { return l }) }

// EncodeShared is like Encode, but for the other groups. It leaves out the parts of leases that change without a new shared state.
func (c *Catalog) EncodeShared() []byte {
	return c.encode(func(l lease) lease { return lease{expired: l.expired} })
}

// encode encodes the catalog, and of each lease what keep returns.
func (c *Catalog) encode(keep func(lease) lease) []byte {
	if c.revision == 0 {
		return nil
	}
	b := appendNumbers(nil, c.revision, uint64(len(c.indexes)))
	for _, x := range c.indexes {
		args := x.Definition().Args()
		b = appendNumbers(b, x.created, x.altered, x.scanned, uint64(len(args)))
		for _, arg := range args {
			b = wire.AppendBytes(b, arg)
		}
	}
	b = appendNumbers(b, uint64(len(c.aliases)))
	for _, a := range c.aliases {
		b = wire.AppendBytes(wire.AppendBytes(b, a.Name), a.Index)
	}
	if c.total.words > 0 || slices.ContainsFunc(c.indexes, (*Index).IsTemporary) { // earlier feature levels have neither
		b = c.appendExtension(b, keep)
	}
	return b
}

// appendExtension appends the dictionaries, and the synonyms and the lease of each index.
func (c *Catalog) appendExtension(b []byte, keep func(lease) lease) []byte {
	b = c.dictionaries.Append(b)
	for _, x := range c.indexes {
		b = x.Definition().Synonyms.Groups().Append(b)
		if !x.IsTemporary() {
			continue
		}
		if l := keep(x.temporary.lease); l.expired {
			b = wire.AppendBytes(appendNumbers(b, uint64(l.lastUse), 1), l.swept.String())
		} else {
			b = appendNumbers(b, uint64(l.lastUse), 0)
		}
	}
	return b
}

// readExtension reads what appendExtension has written.
func (c *Catalog) readExtension(r *wire.Reader) (err error) {
	c.dictionaries = lexicon.ReadLists(r)
	for _, x := range c.indexes {
		x.Extend(x.Definition().WithSynonyms(lexicon.NewSynonyms(lexicon.ReadLists(r))))
		x.measure()
		if !x.IsTemporary() {
			continue
		}
		l := &x.temporary.lease
		l.lastUse = int64(r.Uvarint())
		l.expired = r.Uvarint() != 0
		if l.expired {
			l.swept, err = slots.Parse(string(r.Bytes()))
		}
		if err != nil {
			return errFormat
		}
	}
	return nil
}

// Decode parses the output of Encode. The returned indexes are empty. Those that have ever required a scan are set to scan from the start.
func Decode(b []byte) (c Catalog, err error) {
	if len(b) == 0 {
		return c, nil
	}
	r := wire.NewReader(b)
	c.revision = r.Uvarint()
	for n := r.Uvarint(); n > 0; n-- {
		x, err := decodeIndex(&r)
		if err != nil {
			return Catalog{}, err
		}
		if i, _ := c.findIndex(x.Name()); i < len(c.indexes) { // a duplicate, or out of order
			return Catalog{}, errFormat
		}
		c.insert(len(c.indexes), x)
	}
	for n := r.Uvarint(); n > 0; n-- {
		a := Alias{string(r.Bytes()), string(r.Bytes())}
		if i, _ := c.findAlias(a.Name); i < len(c.aliases) || c.Named(a.Index) == nil {
			return Catalog{}, errFormat
		}
		c.aliases = append(c.aliases, a)
	}
	if r.Len() > 0 || slices.ContainsFunc(c.indexes, (*Index).IsTemporary) {
		err = c.readExtension(&r)
	}
	if err != nil || !r.Done() {
		return Catalog{}, errFormat
	}
	c.addUp()
	return c, nil
}

func decodeIndex(r *wire.Reader) (*Index, error) {
	revs := revisions{created: r.Uvarint(), altered: r.Uvarint(), scanned: r.Uvarint()}
	var args [][]byte
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		args = append(args, r.Bytes())
	}
	if r.Failed() || len(args) == 0 {
		return nil, errFormat
	}
	def, err := schema.Parse(args)
	if err != nil {
		return nil, fmt.Errorf("the definition of the index %.64q: %w", args[0], err)
	}
	x := &Index{Index: index.New(def), revisions: revs, scan: scan{running: revs.scanned != 0}}
	if def.MaxIdle > 0 {
		x.temporary = newTemporary(lease{})
	}
	x.measure()
	return x, nil
}

// Adopt replaces the definitions, aliases and dictionaries with those of next, which must come from Decode. An index that is in both
// catalogs keeps its contents.
func (c *Catalog) Adopt(next Catalog) {
	for _, x := range next.indexes {
		old := c.Named(x.Name())
		if old == nil || old.created != x.created {
			continue
		}
		if old.altered != x.altered {
			old.Extend(x.Definition())
		}
		x.Index = old.Index
		if x.IsTemporary() && old.IsTemporary() {
			x.temporary.used = old.temporary.used
		}
		next.resized(x)
		if old.scanned == x.scanned {
			next.setScan(x, old.scan)
		}
	}
	*c = next
}

// SaveContents calls emit with the pieces from which LoadContents restores the indexes. A piece is valid only until emit returns. Each
// piece begins with the position of its index in the catalog. An index's first piece holds the state of its scan, and the others come from
// index.Index.Save.
func (c *Catalog) SaveContents(emit func(piece []byte)) {
	var b []byte
	for i, x := range c.indexes {
		b = appendNumbers(b[:0], uint64(i))
		if x.Building() {
			b = appendNumbers(b, x.scan.cursor, x.scan.visited)
		}
		emit(b)
		x.Save(func(piece []byte) {
			b = append(appendNumbers(b[:0], uint64(i)), piece...)
			emit(b)
		})
	}
}

// LoadContents loads the pieces from SaveContents into c, which must come from Decode. db must hold the same keys as when the pieces were
// saved. cache may be nil.
func (c *Catalog) LoadContents(db *keyspace.Database, pieces [][]byte, cache *Cache) error {
	byIndex := make([][][]byte, len(c.indexes))
	for _, piece := range pieces {
		i, n := binary.Uvarint(piece)
		if n <= 0 || i >= uint64(len(byIndex)) {
			return errFormat
		}
		byIndex[i] = append(byIndex[i], piece[n:])
	}
	for i, x := range c.indexes {
		if err := x.load(db, byIndex[i], cache.of(i)); err != nil {
			return err
		}
		c.resized(x)
	}
	c.addUp()
	return nil
}

func (x *Index) load(db *keyspace.Database, pieces [][]byte, cache *index.Cache) error {
	if len(pieces) == 0 {
		return errFormat
	}
	r := wire.NewReader(pieces[0])
	x.scan = scan{}
	if r.Len() > 0 {
		x.scan = scan{running: true, cursor: r.Uvarint(), visited: r.Uvarint()}
	}
	if !r.Done() {
		return errFormat
	}
	loaded, err := index.Load(x.Definition(), db, pieces[1:], cache)
	if err != nil && cache != nil { // the cache may be at fault
		loaded, err = index.Load(x.Definition(), db, pieces[1:], nil)
	}
	if err == nil {
		x.Index = loaded
	}
	return err
}
