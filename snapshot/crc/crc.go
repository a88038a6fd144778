// Package crc calculates the CRC-64 checksums of snapshots.
//
// Every byte of a snapshot is checked several times on its way into a node. Package hash/crc64 has no support for carry-less
// multiplication, which is about ten times as fast (BenchmarkUpdate), and it cannot leave out the inversions that RDB does not have.
package crc

import (
	"encoding/binary"
	"math/bits"
)

// blockSize is the number of bytes that are folded at a time.
const blockSize = 64

const (
	minFolded = 4 * blockSize // the number of bytes from which folding saves time
	maxFolded = 1 << 20       // bytes per call of fold, which the scheduler cannot interrupt
)

// A Table calculates the CRC for one polynomial. It is immutable.
type Table struct {
	// bytes[k] has the CRC of each byte followed by k zero bytes. The eight lookups for a word do not depend on each other, so the CPU does
	// them in parallel.
	bytes [8][256]uint64
	// factors are the powers of x that move the two halves of 16 bytes forward by one block; see fold.
	factors [2]uint64
}

// NewTable returns the table for a polynomial. As in package hash/crc64, the bits of the polynomial are in reverse order.
func NewTable(polynomial uint64) *Table {
	// timesX multiplies p by x, n times.
	timesX := func(p uint64, n int) uint64 {
		for range n {
			p = p>>1 ^ polynomial*(p&1)
		}
		return p
	}
	t := new(Table)
	for k := range t.bytes {
		for b := range t.bytes[k] {
			t.bytes[k][b] = timesX(uint64(b), 8*(k+1))
		}
	}
	one := bits.Reverse64(1)
	// In reverse order, the product of two words comes out multiplied by x. So each exponent is lower by 1.
	t.factors = [2]uint64{timesX(one, 8*blockSize+64-1), timesX(one, 8*blockSize-1)}
	return t
}

// Update returns a running CRC, extended by p. It inverts neither its argument nor its result.
func (t *Table) Update(crc uint64, p []byte) uint64 {
	for len(p) >= minFolded && canFold() {
		var folded [blockSize]byte
		whole := min(len(p)-len(p)%blockSize, maxFolded)
		fold(&folded, crc, p[:whole], &t.factors)
		crc = t.lookUp(0, folded[:])
		p = p[whole:]
	}
	return t.lookUp(crc, p)
}

func (t *Table) lookUp(crc uint64, p []byte) uint64 {
	b := &t.bytes
	for len(p) >= 8 {
		crc ^= binary.LittleEndian.Uint64(p)
		crc = b[7][crc&0xff] ^ b[6][crc>>8&0xff] ^ b[5][crc>>16&0xff] ^ b[4][crc>>24&0xff] ^
			b[3][crc>>32&0xff] ^ b[2][crc>>40&0xff] ^ b[1][crc>>48&0xff] ^ b[0][crc>>56]
		p = p[8:]
	}
	for _, c := range p {
		crc = b[0][byte(crc)^c] ^ crc>>8
	}
	return crc
}
