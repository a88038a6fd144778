package scripts

// Subset returns a cache that has only the scripts with the given digests, and that later changes to c do not affect. The only method that
// may be called on the result is Find.
func (c *Cache) Subset(digests [][]byte) (subset Cache) {
	for _, digest := range digests {
		if s := c.Find(digest); s != nil {
			subset.index(s, true)
		}
	}
	return subset
}
