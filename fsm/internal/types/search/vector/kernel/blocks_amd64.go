//go:build !portable

package kernel

import "golang.org/x/sys/cpu"

func sumBlocks(f Format, t Term, a, b, next string) float32 {
	if cpu.X86.HasAVX2 && cpu.X86.HasF16C {
		return sumBlocksAVX2(f, t, a, b, next)
	}
	return sumBlocksPortable(f, t, a, b)
}

// sumBlocksAVX2 returns the same as sumBlocksPortable, and prefetches next. It needs at least one block.
//
//go:noescape
func sumBlocksAVX2(f Format, t Term, a, b, next string) float32

//go:noescape
func prefetch(vector string)
