package arena

import (
	"sync/atomic"
	"unsafe"
)

// A word is four bytes of a cell that several goroutines may read and write at the same time, atomically, while nobody
// writes the rest of the cell. Readers use it to record something in a cell that they read, such as the access time. A
// word is local to this node. It does not synchronize anything else, and a reader may see an old value.
//
// The offset of a word must be a multiple of four. Then the word is aligned, because cells begin at multiples of 16 bytes within a slab,
// and the Go heap aligns the slab's 64 KiB block.
//
// A goroutine that has exclusive access to the Arena may also use the four bytes directly, in native byte order.

// LoadWord returns the word at an offset of a cell.
func LoadWord(cell []byte, at int) uint32 {
	return atomic.LoadUint32((*uint32)(unsafe.Pointer(&cell[at : at+4][0])))
}

// StoreWord sets the word at an offset of a cell.
func StoreWord(cell []byte, at int, word uint32) {
	atomic.StoreUint32((*uint32)(unsafe.Pointer(&cell[at : at+4][0])), word)
}
