// Package protocol defines what the nodes of a cluster say to each other, apart from Raft's own messages.
//
// A call has a kind, the number of a group, and a body. Package link carries it to the other node, where cluster.Node.handleCall
// passes it to the component that answers that kind. This package has what both sides need: the kinds, the encodings that several
// components share, and the errors that an answer can stand for. It keeps no state. docs/internals/formats/link.md describes the bytes.
//
// During a rolling upgrade, the other node may run an earlier version. So a kind keeps its number forever, encodings grow only at
// their end, and a caller that gets an error for which [IsUnknownCall] is true falls back to an older kind.
package protocol
