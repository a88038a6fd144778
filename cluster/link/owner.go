package link

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
)

// Without a secret and without TLS, the handshake proves nothing. Such a node listens on a loopback address, which every user of the
// machine can reach. So both ends of a connection ask the kernel who owns the other end, and accept only their own user. That user can read
// the data directory anyway.
//
// The dialer has to check too. Otherwise another user could listen on the port of a stopped member, and be sent the data.

// checkOwner returns an error if nothing authenticates the peer of conn, and the peer is not a process of this process's user. socket is
// the connection below conn, and listener is the address that was dialed. The peer must have sent something, so that it has accepted the
// connection.
func (l *Link) checkOwner(conn, socket net.Conn, listener net.Addr) error {
	_, hasTLS := conn.(*tlsConn)
	_, isTCP := socket.(*net.TCPConn)
	if len(l.options.Secret) > 0 || hasTLS || !isTCP || !addrPort(listener).Addr().IsLoopback() {
		return nil
	}
	owner, err := socketOwner(addrPort(socket.RemoteAddr()), addrPort(socket.LocalAddr()))
	switch {
	case errors.Is(err, errNoOwners):
		return nil
	case err != nil:
		return &refusalError{reason: ErrSecret, detail: "there is none, and the user of the peer is unknown: " + err.Error()}
	case owner != os.Geteuid():
		return &refusalError{reason: ErrSecret, detail: fmt.Sprintf("there is none, and the peer runs as another user (%d)", owner)}
	}
	return nil
}

// errNoOwners is the error of socketOwner on systems other than Linux, which are for development only.
var errNoOwners = errors.New("this system does not tell who owns a socket")

// addrPort converts the address of a TCP connection.
func addrPort(addr net.Addr) netip.AddrPort {
	a := addr.(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}
