//go:build !portable

package crc

import "golang.org/x/sys/cpu"

func canFold() bool { return cpu.X86.HasPCLMULQDQ }

// fold reduces p, which consists of at least two blocks, to one block. The CRC of that block alone is crc, extended by p.
//
// A CRC is the remainder of a polynomial division. So the first block can be replaced with any polynomial that leaves the same remainder.
// Multiplying it by the factors yields one that lines up with the second block, and can be added to it.
//
//go:noescape
func fold(folded *[blockSize]byte, crc uint64, p []byte, factors *[2]uint64)
