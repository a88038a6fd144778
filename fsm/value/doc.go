// Package value implements Redis' collections: hashes, sets, lists and sorted sets. It defines how they are laid out in
// memory and in a snapshot, and what can be done with them. It knows nothing about keys, commands, replies or clocks.
// Streams are in the subpackage stream.
//
// Each collection has a small form, which is one slice of bytes in Redis' own format, and a large form, which is a
// structure that implements Large:
//
//	       small                                     large
//	Hash   listpack: field, value, …                 Dict; ExpiringDict if fields have deadlines
//	Set    Intset: sorted integers; or a listpack    Dict without values
//	ZSet   listpack: member, score, … in order       SortedDict: a Dict and an order-statistic tree
//	List   listpack                                  Quicklist: a tree of listpacks
//
// Command handlers use Hash, Set, ZSet and List, which hide the difference. A change may turn a small value into a
// large one, and leaves the result in a scratch buffer that later changes reuse. So the handler stores the value again
// after the change:
//
//	h := value.SmallHash(mem, pack)
//	h.Set(field, v, limits)
//	if large := h.Large(); large != nil {
//		… // store large at the key
//	} else {
//		… // store a copy of h.Small() at the key
//	}
//
// # Determinism
//
// All nodes apply the same changes and must get the same values, down to the order of elements and the choice of
// form. So nothing here reads a clock, draws a random number or starts a goroutine, and every order that a client
// can see follows from the contents and from the cluster's hash seed.
//
// # Views
//
// A snapshot is written by another goroutine, without a lock, from a view: the values as they were at one moment. What
// a view can see is never changed in place. It is copied first, piece by piece. Each piece records the epoch in which it was created, and
// the Memory type uses that epoch to tell whether a view can see the piece.
package value
