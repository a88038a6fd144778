// Package paged provides an array that can be copied in constant time. The copies are immutable.
//
// The elements are stored in pages, and a directory lists the pages. A copy shares both with the original. Making a copy starts a new
// generation in the original. The original clones a page or the directory before changing it, if it dates from an earlier generation.
// Once a copy is dropped, the garbage collector frees the pages that only that copy used.
package paged

import "slices"

const pageLen = 128

// An Array maps small numbers to elements. An element that was never set is the zero value of T. The zero Array is empty and ready to use.
//
// Elements are copied by assignment. If they have pointers or slices, replace what they refer to instead of changing it. Do not
// copy an Array except with Freeze or Fork.
type Array[T any] struct {
	pages           []page[T]
	length          int
	allocated       int // elements
	generation      uint64
	pagesGeneration uint64 // the generation in which pages was allocated
}

type page[T any] struct {
	elements  *[pageLen]T // nil if none was set
	createdIn uint64      // the generation in which elements was allocated
}

// Len returns the highest position that was ever set, plus one.
func (a *Array[T]) Len() int { return a.length }

// Allocated returns for how many elements the array has taken memory.
func (a *Array[T]) Allocated() int { return a.allocated }

// Get returns the element at position i, which may be beyond Len.
func (a *Array[T]) Get(i uint32) (element T) {
	if n := int(i / pageLen); n < len(a.pages) && a.pages[n].elements != nil {
		return a.pages[n].elements[i%pageLen]
	}
	return element
}

// Set stores an element at position i. The array grows if necessary.
func (a *Array[T]) Set(i uint32, element T) {
	if a.pagesGeneration != a.generation {
		a.pages = slices.Clone(a.pages)
		a.pagesGeneration = a.generation
	}
	n := int(i / pageLen)
	if n >= len(a.pages) {
		a.pages = append(a.pages, make([]page[T], n+1-len(a.pages))...)
	}
	p := &a.pages[n]
	switch {
	case p.elements == nil:
		*p = page[T]{new([pageLen]T), a.generation}
		a.allocated += pageLen
	case p.createdIn != a.generation:
		*p = page[T]{new(*p.elements), a.generation}
	}
	p.elements[i%pageLen] = element
	a.length = max(a.length, int(i)+1)
}

// Freeze returns a copy that later changes to a do not affect. Other goroutines may read the copy without a lock.
// Freeze may run in parallel with Get and Len, but not with Set or another Freeze.
func (a *Array[T]) Freeze() Array[T] {
	a.generation++
	return *a
}

// Fork is like Freeze with the roles reversed: the result may be changed, and a must never be changed again. Fork only reads a, so it may
// run in parallel with other readers.
func (a *Array[T]) Fork() Array[T] {
	fork := *a
	fork.generation++
	return fork
}
