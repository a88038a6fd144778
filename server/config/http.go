package config

import (
	"errors"
	"net/url"

	"github.com/redraftdb/redraft/fsm/parameter"
)

func httpParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "http-port", Kind: parameter.Int, Default: "0", Max: 65535, Flags: parameter.Immutable, Usage: "port",
			Help: "TCP port for HTTP, on the addresses of bind; /metrics, /healthz and /readyz need no password; 0 for none"},
		{Name: "http-tls", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "whether http-port speaks HTTPS instead of HTTP, with tls-cert-file; it asks for no client certificate"},
		{Name: "http-console", Kind: parameter.Enum, Default: "auto", Values: []string{"auto", "yes", "no"},
			Help: "whether http-port serves the web console, which asks for the password of clients; auto serves it at loopback addresses only"},
		{Name: "http-console-writes", Kind: parameter.Bool, Default: "no",
			Help: "whether the console may edit and delete keys, and run commands that change data or the server; ACL rules still apply"},
		{Name: "http-console-url", Usage: "url", Check: checkConsoleURL,
			Help: "where browsers reach this node's console, for links to it; empty for the announced address with http-port"},
		{Name: "http-pprof", Kind: parameter.Enum, Default: "no", Values: []string{"no", "local", "yes"},
			Help: "who may read Go's profiles at /debug/pprof/ of http-port, without a password: nobody, clients on this machine, everybody"},
		{Name: "pprof", Flags: parameter.Immutable, Usage: "host:port",
			Help: "address at which everybody may read Go's profiles, without a password and without http-port; empty for none"},
	}
}

func checkConsoleURL(value string) (string, error) {
	if value == "" {
		return value, nil
	}
	u, err := url.Parse(value)
	isWebURL := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isWebURL || u.Host == "" || u.User != nil {
		return "", errors.New("argument must be a URL that begins with http:// or https://, without a user")
	}
	return value, nil
}
