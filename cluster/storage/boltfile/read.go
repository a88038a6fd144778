package boltfile

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"os"

	"github.com/redraftdb/redraft/cluster/storage/damage"
)

// The format of bolt files, as far as reading needs it. A page begins with a header of 16 bytes: its number, its kind, the
// number of its elements, and how many further pages belong to it. Elements of 16 bytes follow, and then the keys and values.
// Pages 0 and 1 contain metadata, including the root of the tree of buckets. The page with the higher transaction number is current.
const (
	pageHeader  = 16
	elementSize = 16
	magic       = 0xED0CDAED
	metaSize    = 64 // with its checksum, after the page's header

	branchPage   = 0x01
	leafPage     = 0x02
	freelistPage = 0x10

	bucketFlag  = 1 // marks an element whose value is a bucket
	minPageSize = 512
	maxPageSize = 1 << 16
	maxDepth    = 64 // of the tree
)

// reader reads a bolt file and checks the structure of every page in use.
type reader struct {
	file     io.ReaderAt
	pageSize int
	tx       uint64          // number of the last transaction
	pages    uint64          // how many pages the file says it has, in use or free
	seen     map[uint64]bool // pages in use that were read
	buckets  map[string]bool // names of the buckets found so far
	visit    func(bucket string, key, value []byte) error
}

// Read calls visit for every key in every bucket of the file at path, in order, and returns the number of the last
// transaction. key and value are valid during the call. If visit returns an error, Read stops and returns it. If the file is
// damaged, or lacks one of the required buckets, the error is a *damage.Error without the file's name.
func Read(path string, visit func(bucket string, key, value []byte) error, required ...string) (tx uint64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }() // it was only read
	r := &reader{file: f, seen: map[uint64]bool{}, buckets: map[string]bool{}, visit: visit}
	root, free, err := r.readMeta()
	if err != nil {
		return 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	if uint64(info.Size())/uint64(r.pageSize) < r.pages {
		return 0, damage.Errorf("%d pages of %d bytes are in use, and the file has %d bytes", r.pages, r.pageSize, info.Size())
	}
	if err := r.walk("", root, 0); err != nil {
		return 0, err
	}
	for _, name := range required {
		if !r.buckets[name] {
			return 0, damage.Errorf("bucket %q is missing", name)
		}
	}
	return r.tx, r.checkFree(free)
}

// readMeta returns the page numbers of the tree's root and of the freelist.
//
// Both meta pages must be intact, although bbolt needs only one: without the newer page, the last transaction would be lost. A crash cannot
// tear the metadata: it lies within one sector, which has either the old or the new content.
func (r *reader) readMeta() (root, free uint64, err error) {
	for i := range 2 {
		page := make([]byte, pageHeader+metaSize)
		if _, err := r.file.ReadAt(page, int64(i*r.pageSize)); err != nil {
			return 0, 0, damage.FromRead(err)
		}
		meta := page[pageHeader:]
		sum := fnv.New64a()
		_, _ = sum.Write(meta[:metaSize-8]) // never fails
		size := int(binary.LittleEndian.Uint32(meta[8:]))
		intact := binary.LittleEndian.Uint32(meta) == magic && binary.LittleEndian.Uint64(meta[56:]) == sum.Sum64()
		sizeInRange := size >= minPageSize && size <= maxPageSize
		sizeDiffers := i > 0 && size != r.pageSize
		if !intact || !sizeInRange || sizeDiffers {
			return 0, 0, damage.Errorf("page %d has a wrong checksum", i)
		}
		r.pageSize = size
		if tx := binary.LittleEndian.Uint64(meta[48:]); i == 0 || tx > r.tx {
			r.tx = tx
			root = binary.LittleEndian.Uint64(meta[16:])
			free = binary.LittleEndian.Uint64(meta[32:])
			r.pages = binary.LittleEndian.Uint64(meta[40:])
		}
	}
	return root, free, nil
}

// page reads a page and its overflow pages, and marks them as in use.
func (r *reader) page(number uint64) ([]byte, error) {
	if number < 2 || number >= r.pages {
		return nil, damage.Errorf("there is a reference to page %d, and the file has %d pages", number, r.pages)
	}
	head := make([]byte, pageHeader)
	at := int64(number) * int64(r.pageSize)
	if _, err := r.file.ReadAt(head, at); err != nil {
		return nil, damage.FromRead(err)
	}
	overflow := uint64(binary.LittleEndian.Uint32(head[12:]))
	if got := binary.LittleEndian.Uint64(head); got != number || overflow >= r.pages-number {
		return nil, damage.Errorf("page %d says that it is page %d, and %d more", number, got, overflow)
	}
	for i := number; i <= number+overflow; i++ {
		if r.seen[i] {
			return nil, damage.Errorf("page %d is used twice", i)
		}
		r.seen[i] = true
	}
	page := make([]byte, (overflow+1)*uint64(r.pageSize))
	if _, err := r.file.ReadAt(page, at); err != nil {
		return nil, damage.FromRead(err)
	}
	return page, nil
}

// walk visits the keys in a page and in the pages below it.
func (r *reader) walk(bucket string, number uint64, depth int) error {
	page, err := r.page(number)
	if err != nil {
		return err
	}
	if err := r.elements(bucket, page, depth); err != nil {
		if bad, ok := errors.AsType[*damage.Error](err); ok {
			return damage.Errorf("page %d: %s", number, bad.Why)
		}
		return err
	}
	return nil
}

// elements visits the keys in the content of a page. The page may be inline: a small bucket stores its page in its own value.
func (r *reader) elements(bucket string, page []byte, depth int) error {
	kind := binary.LittleEndian.Uint16(page[8:])
	count := int(binary.LittleEndian.Uint16(page[10:]))
	inTree := kind == branchPage || kind == leafPage
	if !inTree || pageHeader+count*elementSize > len(page) || depth > maxDepth {
		return damage.Errorf("no page of a tree: kind %d, %d elements", kind, count)
	}
	prevKey := ""
	for i := range count {
		element := page[pageHeader+i*elementSize:]
		var position, keySize, valueSize uint64
		if kind == branchPage {
			position = uint64(binary.LittleEndian.Uint32(element))
			keySize = uint64(binary.LittleEndian.Uint32(element[4:]))
		} else {
			position = uint64(binary.LittleEndian.Uint32(element[4:]))
			keySize = uint64(binary.LittleEndian.Uint32(element[8:]))
			valueSize = uint64(binary.LittleEndian.Uint32(element[12:]))
		}
		if position < elementSize || position+keySize+valueSize > uint64(len(element)) {
			return damage.Errorf("element %d of %d lies outside", i, count)
		}
		key := element[position : position+keySize]
		if i > 0 && string(key) <= prevKey {
			return damage.Errorf("the keys are not in order")
		}
		prevKey = string(key)
		if kind == branchPage {
			if err := r.walk(bucket, binary.LittleEndian.Uint64(element[8:]), depth+1); err != nil {
				return err
			}
			continue
		}
		value := element[position+keySize : position+keySize+valueSize]
		if err := r.leaf(bucket, binary.LittleEndian.Uint32(element), key, value, depth); err != nil {
			return err
		}
	}
	return nil
}

// leaf visits one element of a leaf page: a key, or a bucket and all its keys.
func (r *reader) leaf(bucket string, flags uint32, key, value []byte, depth int) error {
	switch {
	case flags == 0 && bucket != "":
		return r.visit(bucket, key, value)
	case flags != bucketFlag || bucket != "" || len(value) < pageHeader:
		return damage.Errorf("key %q has flags %#x", key, flags)
	}
	r.buckets[string(key)] = true
	if root := binary.LittleEndian.Uint64(value); root != 0 {
		return r.walk(string(key), root, depth+1)
	}
	if len(value) < 2*pageHeader {
		return damage.Errorf("bucket %q is cut short", key)
	}
	return r.elements(string(key), value[pageHeader:], depth+1)
}

// checkFree checks the list of free pages, if the file has one. A page in use that is listed there would be overwritten.
func (r *reader) checkFree(number uint64) error {
	if number == ^uint64(0) { // the file has no freelist
		return nil
	}
	page, err := r.page(number)
	if err != nil {
		return err
	}
	count := uint64(binary.LittleEndian.Uint16(page[10:]))
	list := page[pageHeader:]
	if count == 0xFFFF { // the count did not fit in the header, and is the first element instead
		count = binary.LittleEndian.Uint64(list)
		list = list[8:]
	}
	if binary.LittleEndian.Uint16(page[8:]) != freelistPage || count > uint64(len(list)/8) {
		return damage.Errorf("page %d is no list of free pages", number)
	}
	for ; count > 0; count-- {
		free := binary.LittleEndian.Uint64(list)
		if free < 2 || free >= r.pages || r.seen[free] {
			return damage.Errorf("page %d is said to be free", free)
		}
		list = list[8:]
	}
	return nil
}
