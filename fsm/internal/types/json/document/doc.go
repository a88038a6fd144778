// Package document stores JSON values, and converts them to and from text and the formats of RDB files.
//
// A Node is a value. It has one of two forms, and its contents alone decide which:
//
//   - Scalars are packed, and so are arrays and objects of up to maxPacked bytes. A packed value is a type tag, followed by the digits of a
//     number, the bytes of a string, or a run (see below).
//   - A larger array or object is a B-tree whose leaves are runs (tree.go).
//
// A run is a sequence of values, each preceded by its length (run.go). Lengths and tags take the place of commas, colons and quotes. So a
// packed value is about as long as its text, and a lookup skips a value without reading it:
//
//	{"id":42,"tags":["a"]}    is    {  3 "id  2 42  5 "tags  4 [ 2 "a
//
// Nodes are immutable. An Editor returns a new Node that shares everything with the old one except the B-tree pages on the path from
// the root to the change. A command computes a new root, and gives it to the Document once nothing can fail. A view keeps the old root.
// Document.Overwrite is the one exception: it changes bytes in place, in pages that no view sees.
//
// The shape of a tree depends on its history, and differs between cluster nodes. The shape affects neither the result of a command nor the
// work that is charged to it.
package document
