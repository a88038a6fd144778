package config

import "github.com/redraftdb/redraft/fsm/parameter"

func httpParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "http-port", Kind: parameter.Int, Default: "0", Max: 65535, Flags: parameter.Immutable, Usage: "port",
			Help: "TCP port for HTTP, on the addresses of bind; /metrics, /healthz and /readyz need no password; 0 for none"},
		{Name: "http-console", Kind: parameter.Enum, Default: "auto", Values: []string{"auto", "yes", "no"},
			Help: "whether http-port serves the web console, which asks for the password of clients; auto serves it at loopback addresses only"},
		{Name: "http-pprof", Kind: parameter.Enum, Default: "no", Values: []string{"no", "local", "yes"},
			Help: "who may read Go's profiles at /debug/pprof/ of http-port, without a password: nobody, clients on this machine, everybody"},
		{Name: "pprof", Flags: parameter.Immutable, Usage: "host:port",
			Help: "address at which everybody may read Go's profiles, without a password and without http-port; empty for none"},
	}
}
