package vector

import "github.com/redraftdb/redraft/fsm/internal/ordered"

// Fork returns an index with the same contents, in constant time. The fork may be changed. x stays as it is, and may be changed again once
// the fork has been dropped.
func (x *Index) Fork() *Index {
	fork := x.Freeze()
	if x.editor != nil {
		fork.editor = x.editor.fork(fork.graph)
	}
	return fork
}

// fork returns an editor for g, which must be a copy of e's graph. It only reads e.
func (e *editor) fork(g *graph) *editor {
	fork := *e
	fork.graph = g
	fork.byBlob = ordered.CopyFrozenMap(e.byBlob)
	fork.byHeight = ordered.CopyFrozenMap(e.byHeight)
	fork.unused = ordered.CopyFrozenMap(e.unused)
	fork.walk = walk{graph: g}
	return &fork
}
