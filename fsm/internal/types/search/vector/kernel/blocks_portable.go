//go:build !(amd64 || arm64) || portable

package kernel

func sumBlocks(f Format, t Term, a, b, _ string) float32 { return sumBlocksPortable(f, t, a, b) }

func prefetch(string) {}
