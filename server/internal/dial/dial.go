// Package dial connects to other servers over any network, with or without TLS.
package dial

import (
	"context"
	"crypto/tls"
	"net"
)

// Dialer opens connections, as net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// TCP connects to addr through d, or through a net.Dialer if d is nil. If tlsConfig is not nil, it also performs a TLS handshake, as
// tls.Dialer does. ctx limits both steps, and has no effect on the connection afterwards.
func TCP(ctx context.Context, d Dialer, addr string, tlsConfig *tls.Config) (net.Conn, error) {
	if d == nil {
		d = &net.Dialer{}
	}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil || tlsConfig == nil {
		return conn, err
	}
	if tlsConfig.ServerName == "" {
		tlsConfig = tlsConfig.Clone()
		tlsConfig.ServerName, _, _ = net.SplitHostPort(addr) // addr has just been dialled, so it is valid
	}
	client := tls.Client(conn, tlsConfig)
	if err := client.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return client, nil
}
