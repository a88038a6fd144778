package identity

import "crypto/tls"

// Dialer returns the configuration for connecting to a host.
//
// Deprecated: Use [Identity.ClientConfig].
func (i *Identity) Dialer(host string) *tls.Config { return i.ClientConfig(host) }

// Listener returns the configuration for accepting connections.
//
// Deprecated: Use [Identity.ServerConfig].
func (i *Identity) Listener(auth Auth) *tls.Config { return i.ServerConfig(auth) }
