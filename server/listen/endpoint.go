// Package listen opens the endpoints at which clients connect. The configuration names them, and CONFIG SET may change them
// while the server runs.
package listen

import (
	"context"
	"io/fs"
	"net"
	"os"

	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/bind"
)

// An Endpoint is an address that the configuration tells the server to listen on.
type Endpoint struct {
	Network  string // as for net.Listen
	Address  string
	TLS      bool
	Plain    bool // its clients are not in cluster mode, although the node has cluster-enabled
	Optional bool // it is not an error if this machine does not have the address

	MaxReply int64 // bytes; if not 0, it lowers the hard client-output-buffer-limit of its clients
}

// Endpoints returns the endpoints that port, tls-port, plain-port, bind and unixsocket ask for. In bind, "*" and "0.0.0.0" stand for
// every IPv4 address, and "::*" and "::" for every IPv6 address; a leading "-" makes an address optional.
// An empty bind stands for all addresses.
func Endpoints(c *config.Config) []Endpoint {
	list := OnPort(c, "port")
	for _, e := range OnPort(c, "tls-port") {
		e.TLS = true
		list = append(list, e)
	}
	if len(list) > 0 { // plain-port uses TLS unless the non-TLS port is open
		for _, e := range OnPort(c, "plain-port") {
			e.Plain = true
			e.TLS = list[0].TLS
			list = append(list, e)
		}
	}
	if path := c.Get("unixsocket"); path != "" {
		list = append(list, Endpoint{Network: "unix", Address: path})
	}
	return list
}

// OnPort returns an endpoint without TLS for each address of bind, at the port that the configuration parameter portParam specifies. It
// returns nil if that port is 0.
func OnPort(c *config.Config, portParam string) []Endpoint {
	port := c.Get(portParam)
	if port == "0" {
		return nil
	}
	var list []Endpoint
	for _, a := range bind.Parse(c.Get("bind")) {
		list = append(list, Endpoint{Network: a.Network(), Address: net.JoinHostPort(a.Host, port), Optional: a.Optional})
	}
	return list
}

// open listens at the endpoint. A Unix socket gets the permissions in mode, or those that the umask leaves if mode is 0.
func (e Endpoint) open(network Network, mode fs.FileMode) (net.Listener, error) {
	if e.Network == "unix" {
		return openUnix(e.Address, mode)
	}
	return network.Listen(context.Background(), e.Network, e.Address)
}

// openUnix listens on a Unix socket. It replaces a socket file that another process left behind.
func openUnix(path string, mode fs.FileMode) (net.Listener, error) {
	if info, err := os.Lstat(path); err == nil && info.Mode()&os.ModeSocket != 0 {
		_ = os.Remove(path)
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if mode != 0 {
		if err := os.Chmod(path, mode); err != nil {
			_ = l.Close()
			return nil, err
		}
	}
	return l, nil
}
