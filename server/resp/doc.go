// Package resp speaks the Redis serialization protocol with clients, in versions 2 and 3.
//
// A Conn returns the commands that a client sends, and a Writer encodes the replies:
//
//	socket → Conn.Receive → Conn.Commands → batch of commands → ParseCommand → arguments
//	handler → Writer → bytes → Conn.Write → socket
//
// The Conn checks the input before it is parsed: its syntax, Redis' limits, and the stricter limits that apply until a client has
// authenticated. Commands returns only complete commands, in the exact form that the redcon library's parser expects, and as many at a time
// as have arrived. The arguments refer to the connection's buffer, so a command is not copied on its way to its handler.
package resp
