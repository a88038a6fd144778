package logitem

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/wire"
)

// An Origin identifies a client, or one of its blocking commands, uniquely across all nodes and restarts.
type Origin struct {
	Node        string // the node to which the client is connected
	Incarnation uint64 // distinguishes the runs of that node's process
	Session     uint64 // the client on that node
	Request     uint64 // which of the client's blocking commands; 0 for the client itself
}

// A Process is one run of a node. The zero value matches no node.
type Process struct {
	Node        string
	Incarnation uint64
}

// Process returns the process to which the client is connected.
func (o *Origin) Process() Process { return Process{o.Node, o.Incarnation} }

// Append appends the encoding of o to dst: the node as a byte string, then the numbers.
func (o *Origin) Append(dst []byte) []byte {
	dst = wire.AppendBytes(dst, o.Node)
	dst = binary.AppendUvarint(dst, o.Incarnation)
	dst = binary.AppendUvarint(dst, o.Session)
	return binary.AppendUvarint(dst, o.Request)
}

// ReadOrigin reads what Append wrote.
func ReadOrigin(r *wire.Reader) Origin {
	return Origin{Node: string(r.Bytes()), Incarnation: r.Uvarint(), Session: r.Uvarint(), Request: r.Uvarint()}
}
