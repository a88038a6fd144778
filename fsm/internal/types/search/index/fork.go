package index

// Fork returns an index with the same contents, which may be changed. x stays as it is, and may be changed again once the fork has been
// dropped.
func (x *Index) Fork() *Index {
	fork := x.Freeze()
	fork.documents.free = x.documents.free.Clone()
	for i, c := range x.columns {
		if c.vectors != nil {
			fork.columns[i].vectors = c.vectors.Fork()
		}
	}
	return fork
}
