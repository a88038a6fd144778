package httpport

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"strings"
)

// withTLS returns a listener for HTTPS. Each handshake gets the current configuration, so that certificates can be renewed.
func withTLS(l net.Listener, current func() *tls.Config) net.Listener {
	return tls.NewListener(l, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current(), nil }})
}

// closeNow closes a connection without sending the TLS close_notify alert, which might wait for the client.
func closeNow(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	_ = conn.Close()
}

// errorLog logs the lines of net/http. Failed handshakes are not logged as warnings, since every TCP health check causes one.
type errorLog struct{ log *slog.Logger }

func (e errorLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	level := slog.LevelWarn
	if strings.Contains(text, "TLS handshake error") {
		level = slog.LevelDebug
	}
	e.log.Log(context.Background(), level, text)
	return len(line), nil
}
