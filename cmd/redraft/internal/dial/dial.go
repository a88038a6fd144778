// Package dial connects subcommands to servers over any network, with or without TLS.
package dial

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/redraftdb/redraft/server/resp/client"
)

// Conn connects to addr through d, or through a net.Dialer if d is nil. If tlsConfig is not nil, it also performs a TLS handshake, as
// tls.Dialer does. ctx limits both steps, and has no effect on the connection afterwards.
func Conn(ctx context.Context, d client.Dialer, network, addr string, tlsConfig *tls.Config) (net.Conn, error) {
	if d == nil {
		d = new(net.Dialer)
	}
	conn, err := d.DialContext(ctx, network, addr)
	if err != nil || tlsConfig == nil {
		return conn, err
	}
	if tlsConfig.ServerName == "" {
		tlsConfig = tlsConfig.Clone()
		tlsConfig.ServerName, _, _ = net.SplitHostPort(addr) // ignore the error: the dialer has already accepted addr
	}
	encrypted := tls.Client(conn, tlsConfig)
	err = encrypted.HandshakeContext(ctx)
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return encrypted, nil
}
