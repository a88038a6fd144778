package catalog

import "slices"

// A Savepoint can restore a catalog. Taking one is cheap, but every index then copies what it changes. So it pays to put Update off until
// the savepoint is no longer needed.
type Savepoint struct {
	catalog Catalog
	indexes []Index // the old contents of catalog.indexes
}

// Save returns a savepoint, which must be passed to Commit or Rollback. It takes time proportional to the number of indexes and aliases.
func (c *Catalog) Save() *Savepoint {
	s := &Savepoint{catalog: *c}
	s.catalog.indexes = slices.Clone(c.indexes)
	s.catalog.aliases = slices.Clone(c.aliases)
	for _, x := range c.indexes {
		s.indexes = append(s.indexes, *x)
		x.isSaved = true
	}
	return s
}

// own must be called before x.Index is changed.
func (x *Index) own() {
	if x.isSaved {
		x.Index = x.Fork()
		x.isSaved = false
	}
}

// Commit keeps the changes since Save.
func (s *Savepoint) Commit() {
	for _, x := range s.catalog.indexes {
		x.isSaved = false
	}
}

// Rollback undoes the changes since Save. The caller must also call ForgetChanges.
func (c *Catalog) Rollback(s *Savepoint) {
	isRedefined := c.revision != s.catalog.revision || !slices.Equal(c.indexes, s.catalog.indexes)
	*c = s.catalog
	for i, x := range c.indexes {
		*x = s.indexes[i]
	}
	if isRedefined {
		c.prefixes = newPrefixes()
		for _, x := range c.indexes {
			c.prefixes.add(x)
		}
	}
}

// ForgetChanges drops the changed keys that Update has yet to index, because they have been restored.
func (c *Catalog) ForgetChanges() {
	c.changed = nil
	c.overhead = 0
}

// Changed returns the keys that Update has yet to index. The caller must not change the result.
func (c *Catalog) Changed() [][]byte { return c.changed }

// TakeOverhead returns the work that has been done since the last Update, which then does not report it.
func (c *Catalog) TakeOverhead() (work int64) {
	work = c.overhead
	c.overhead = 0
	return work
}
