// Package once keeps the tokens of RAFT ONCE with their replies.
//
// The node to which the client is connected makes a fixed-size Token from the client's token, the user and the commands. A Recorder
// encodes the reply while the command runs. The Store keeps the Token and the reply as a record:
//
//	30 bytes      the Token
//	8 bytes       the machine's clock when the command ran, little-endian
//	byte string   the reply; empty if it was too large
//
// A record never changes. So the Store appends records to blocks of bytes, which the garbage collector does not scan, and a View is
// a copy of the list of blocks. Snapshots and moves carry the same bytes. The order of the records is replicated state. Their
// division into blocks is not.
package once
