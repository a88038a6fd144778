// Package clientconn implements a client's connection, the layer below its session. A Conn has these layers:
//
//	Conn        addresses, waiting output, and whether the client has left
//	resp.Conn   the query buffer and its limits
//	TLS         only at a port with TLS
//	Pollable    a socket, or any other net.Conn wrapped in a pump.Conn
//
// Reads never block after the handshake, because one worker of the event loop serves many connections.
package clientconn
