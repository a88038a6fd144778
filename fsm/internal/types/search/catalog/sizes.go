package catalog

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
)

// sizes holds cached totals for an index, or for the whole catalog. Commands need these totals, and must not have to visit every field of
// every index to get them.
type sizes struct {
	contents, definitions int64 // bytes
	words                 int64 // the part of definitions that synonyms and dictionaries take
	fields                int64
	prefixes              int64
	prefixBytes           int64 // the total length of one index's prefixes; not added up for the catalog
}

// measure updates x.sizes after a change of the definition.
func (x *Index) measure() {
	def := x.Definition()
	x.sizes = sizes{contents: x.Bytes(), definitions: def.Bytes(), fields: int64(len(def.Fields)), prefixes: int64(len(def.Prefixes))}
	x.sizes.words = def.Synonyms.Bytes()
	for _, p := range def.Prefixes {
		x.sizes.prefixBytes += int64(len(p))
	}
}

// addUp updates c.total, c.building and c.temporary.
func (c *Catalog) addUp() {
	const perAlias = 48
	c.total = sizes{definitions: c.dictionaries.Bytes(), words: c.dictionaries.Bytes()}
	c.building = 0
	c.temporary = nil
	for _, x := range c.indexes {
		if x.IsTemporary() {
			c.temporary = append(c.temporary, x)
		}
		if x.Building() {
			c.building++
		}
		c.total.contents += x.sizes.contents
		c.total.definitions += x.sizes.definitions
		c.total.words += x.sizes.words
		c.total.fields += x.sizes.fields
		c.total.prefixes += x.sizes.prefixes
	}
	for _, a := range c.aliases {
		c.total.definitions += int64(perAlias + len(a.Name) + len(a.Index))
	}
}

// resized updates the sizes after the contents of x have changed, and returns the number of bytes by which the contents grew.
func (c *Catalog) resized(x *Index) (growth int64) {
	growth = x.Bytes() - x.sizes.contents
	x.sizes.contents += growth
	c.total.contents += growth
	return growth
}

// Bytes returns the memory used by the contents of all indexes. It is the same on all nodes.
func (c *Catalog) Bytes() int64 { return c.total.contents }

// DefinitionBytes returns the memory used by all definitions, aliases and dictionaries. It is the same on all nodes.
func (c *Catalog) DefinitionBytes() int64 { return c.total.definitions }

// WordBytes returns the part of DefinitionBytes that synonyms and dictionaries take.
func (c *Catalog) WordBytes() int64 { return c.total.words }

// WorstGrowth returns the memory needed to index the given number of documents, which total size bytes. It assumes the worst case for every
// field of every index.
func (c *Catalog) WorstGrowth(documents int, size int64) int64 {
	return min(size, int64(documents)*index.MaxBytes) * index.WorstGrowth * c.total.fields
}

// Prefixes returns the number of prefixes of all indexes.
func (c *Catalog) Prefixes() int64 { return c.total.prefixes }

// workMatching returns the work of comparing a key with the prefixes of an index.
func (s *sizes) workMatching(key []byte) int64 {
	return s.prefixes + min(s.prefixBytes, s.prefixes*int64(len(key)))/call.BytesPerUnit
}
