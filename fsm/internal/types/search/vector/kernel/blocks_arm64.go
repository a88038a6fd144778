//go:build !portable

package kernel

// sumBlocks returns the same as sumBlocksPortable, and prefetches next. It needs at least one block.
//
//go:noescape
func sumBlocks(f Format, t Term, a, b, next string) float32

//go:noescape
func prefetch(vector string)
