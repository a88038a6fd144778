package config

import (
	"errors"
	"net/url"

	"github.com/redraftdb/redraft/fsm/parameter"
)

func httpParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "http-port", Kind: parameter.Int, Default: "0", Max: 65535, Flags: parameter.Immutable, Usage: "port",
			Help: "TCP port for HTTP, on the bind addresses; /metrics, /healthz and /readyz need no password; 0 to disable"},
		{Name: "http-tls", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "whether http-port serves HTTPS instead of HTTP, using tls-cert-file; no client certificate is required"},
		{Name: "http-console", Kind: parameter.Enum, Default: "auto", Values: []string{"auto", "yes", "no"},
			Help: "whether http-port serves the web console, which asks for the same password as clients use; auto serves it on " +
				"loopback addresses only"},
		{Name: "http-console-writes", Kind: parameter.Bool, Default: "no",
			Help: "whether the console may edit and delete keys, and run commands that change the data or the server; ACL rules still " +
				"apply"},
		{Name: "http-console-url", Usage: "url", Check: checkConsoleURL,
			Help: "URL at which browsers reach this node's console, used in links; if empty, the announced address with http-port"},
		{Name: "http-pprof", Kind: parameter.Enum, Default: "no", Values: []string{"no", "local", "yes"},
			Help: "who may read Go profiles at /debug/pprof/ on http-port without a password: nobody, clients on this machine, or " +
				"everybody"},
		{Name: "pprof", Flags: parameter.Immutable, Usage: "host:port",
			Help: "separate address at which anybody may read Go profiles, without a password and without http-port; empty to disable"},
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
