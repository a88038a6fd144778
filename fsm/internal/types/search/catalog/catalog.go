// Package catalog manages the search indexes of a machine: it holds their names and aliases, and keeps them in sync with database 0.
//
// An index is replicated state, and changes only while an entry is applied:
//
//  1. The machine reports each key that changes (KeyChanged), and calls Update before the next command runs.
//  2. A new or altered index scans the existing keys. The leader proposes one Build after another. Rule 1 holds meanwhile,
//     and it does no harm to index a key twice. So the index is complete when the scan ends.
//  3. Indexes also contain the keys of hidden slots (those that this group stores but does not serve), and searches skip those keys.
//     So handing over slots requires no indexing.
//  4. If there is no memory to index a key, the key is left out. The scan restarts unless it has yet to reach that key, and does
//     not advance past the key until it fits.
//
// In a sharded cluster only group 0 defines indexes. The other groups Adopt its definitions, and each indexes its own keys.
package catalog

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/lexicon"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

// MaxIndexes limits the number of indexes, and the number of aliases.
const MaxIndexes = 1000

// A Catalog is a set of indexes and dictionaries. The zero value is empty. It has one writer, or any number of readers.
type Catalog struct {
	indexes      []*Index // sorted by name
	aliases      []Alias  // sorted by name
	dictionaries lexicon.Lists
	temporary    []*Index  // the temporary ones among indexes; nil in a frozen copy
	revision     uint64    // incremented whenever an index is created or altered, or a dictionary changes
	changed      [][]byte  // changed keys that Update has yet to index
	overhead     int64     // units of work that the next Update reports; see Limits.countsOverhead
	prefixes     *prefixes // of all indexes; nil in a frozen copy, and if there has been no index
	covering     []*Index  // a buffer for the result of prefixes.appendCovering
	building     int       // number of indexes whose scans are running
	total        sizes     // of all indexes and aliases
}

// An Index is an index.Index together with the catalog's bookkeeping for it.
type Index struct {
	*index.Index
	revisions
	scan      scan
	sizes     sizes
	temporary *temporary // nil unless the index is TEMPORARY
	isSaved   bool       // a Savepoint needs Index as it is
}

// revisions are values of Catalog.revision. They are the same in all groups.
type revisions struct {
	created uint64
	altered uint64 // equal to created if the index was never altered
	scanned uint64 // revision of the last change that required a scan; 0 if there was no such change
}

// An Alias is another name for an index.
type Alias struct{ Name, Index string }

// Name returns the name of the index.
func (x *Index) Name() string { return x.Definition().Name }

// Revision returns a number that distinguishes the index's current definition from every other definition that the cluster has had.
func (x *Index) Revision() uint64 { return x.altered }

// All returns the indexes, sorted by name. The caller must not change the result.
func (c *Catalog) All() []*Index { return c.indexes }

// IsEmpty reports whether there are neither indexes nor dictionaries.
func (c *Catalog) IsEmpty() bool { return len(c.indexes) == 0 && c.dictionaries.Len() == 0 }

// Dictionaries returns the dictionaries of FT.SPELLCHECK.
func (c *Catalog) Dictionaries() lexicon.Lists { return c.dictionaries }

// SetDictionaries replaces the dictionaries.
func (c *Catalog) SetDictionaries(dictionaries lexicon.Lists) {
	c.dictionaries = dictionaries
	c.revision++
	c.addUp()
}

// Aliases returns the aliases, sorted by name. The caller must not change the result.
func (c *Catalog) Aliases() []Alias { return c.aliases }

func (c *Catalog) findIndex(name string) (int, bool) {
	return slices.BinarySearchFunc(c.indexes, name, func(x *Index, name string) int { return strings.Compare(x.Name(), name) })
}

func (c *Catalog) findAlias(name string) (int, bool) {
	return slices.BinarySearchFunc(c.aliases, name, func(a Alias, name string) int { return strings.Compare(a.Name, name) })
}

// Named returns the index with the given name, or nil.
func (c *Catalog) Named(name string) *Index {
	if i, found := c.findIndex(name); found {
		return c.indexes[i]
	}
	return nil
}

// Aliased returns the index that alias refers to, or nil.
func (c *Catalog) Aliased(alias string) *Index {
	if i, found := c.findAlias(alias); found {
		return c.Named(c.aliases[i].Index)
	}
	return nil
}

// Find returns the index with the given name or alias, or nil.
func (c *Catalog) Find(name string) *Index {
	if x := c.Named(name); x != nil {
		return x
	}
	return c.Aliased(name)
}

// Create adds an index. Its name must not be in use. now is the time in ms since the epoch.
func (c *Catalog) Create(def *schema.Definition, now int64) {
	x := &Index{Index: index.New(def)}
	if def.MaxIdle > 0 {
		x.temporary = newTemporary(lease{lastUse: now})
	}
	c.revise(x, !def.SkipInitialScan)
	x.created = x.altered
	i, _ := c.findIndex(def.Name)
	c.insert(i, x)
	x.measure()
	c.addUp()
}

// insert adds x at position i of c.indexes. The caller must call addUp.
func (c *Catalog) insert(i int, x *Index) {
	c.indexes = slices.Insert(c.indexes, i, x)
	if c.prefixes == nil {
		c.prefixes = newPrefixes()
	}
	c.prefixes.add(x)
}

// Alter gives an index a definition with more fields or other synonyms. Without rescan, a key's new fields are indexed only when it next
// changes.
func (c *Catalog) Alter(x *Index, def *schema.Definition, rescan bool) {
	x.own()
	x.Extend(def)
	c.revise(x, rescan)
	x.measure()
	c.addUp()
}

func (c *Catalog) revise(x *Index, rescan bool) {
	c.revision++
	x.altered = c.revision
	if rescan {
		x.scanned = c.revision
		c.setScan(x, scan{running: true})
	}
}

// Drop removes an index and its aliases.
func (c *Catalog) Drop(x *Index) {
	c.prefixes.remove(x)
	c.indexes = slices.DeleteFunc(c.indexes, func(other *Index) bool { return other == x })
	c.aliases = slices.DeleteFunc(c.aliases, func(a Alias) bool { return a.Index == x.Name() })
	c.addUp()
}

// DropAll removes all indexes, aliases and dictionaries.
func (c *Catalog) DropAll() { *c = Catalog{revision: c.revision} }

// SetAlias makes alias refer to x. If the alias already exists, it is reassigned.
func (c *Catalog) SetAlias(alias string, x *Index) {
	c.DeleteAlias(alias)
	i, _ := c.findAlias(alias)
	c.aliases = slices.Insert(c.aliases, i, Alias{alias, x.Name()})
	c.addUp()
}

// DeleteAlias removes an alias, if it exists.
func (c *Catalog) DeleteAlias(alias string) {
	c.aliases = slices.DeleteFunc(c.aliases, func(a Alias) bool { return a.Name == alias })
	c.addUp()
}

// Freeze returns a copy that may be read while c changes. Other goroutines may read c during the call, but must not call Freeze.
func (c *Catalog) Freeze() Catalog {
	frozen := Catalog{aliases: slices.Clone(c.aliases), dictionaries: c.dictionaries, revision: c.revision, building: c.building, total: c.total}
	for _, x := range c.indexes {
		copied := &Index{Index: x.Freeze(), revisions: x.revisions, scan: x.scan, sizes: x.sizes}
		if x.IsTemporary() {
			copied.temporary = new(*x.temporary)
		}
		frozen.indexes = append(frozen.indexes, copied)
	}
	return frozen
}
