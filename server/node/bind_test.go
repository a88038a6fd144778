package node

import (
	"net"
	"strings"
	"testing"
)

// TestBindFamilies checks in which address families each port answers.
func TestBindFamilies(t *testing.T) {
	const v4, v6, both = "127.0.0.1", "::1", "127.0.0.1 ::1"
	for _, test := range []struct{ bind, announce, clients, nodes string }{
		{"0.0.0.0", v4, v4, v4},
		{"*", v4, v4, v4},
		{"::", v6, v6, v6},
		{"0.0.0.0 ::", v4, both, both},
		{"* -::*", v6, both, both},
		{"0.0.0.0 ::1", v4, both, v4},
		{"0.0.0.0", v6, both, both},
		{"::", v4, both, both},
	} {
		t.Run(test.bind+" as "+test.announce, func(t *testing.T) {
			simulate(t, func(r *rig) {
				r.ready(r.options("bind", test.bind, "announce-host", test.announce, "cluster-secret", "s", "cluster-enabled", "yes",
					"port", "1", "plain-port", "2", "http-port", "3", "raft-port", "4", "sentinel-port", "5"))
				for port, want := range map[string]string{"1": test.clients, "2": test.clients, "3": test.clients, "4": test.nodes,
					"5": test.clients} {
					if got := r.answersAt(port, v4, v6); got != want {
						r.Errorf("port %s answers at %q, want %q", port, got, want)
					}
				}
			})
		})
	}
}

// answersAt returns the hosts that accept a connection at a port, separated by spaces.
func (r *rig) answersAt(port string, hosts ...string) string {
	var open []string
	for _, host := range hosts {
		conn, err := r.network.DialContext(r.Context(), "tcp", net.JoinHostPort(host, port))
		if err == nil {
			r.check(conn.Close())
			open = append(open, host)
		}
	}
	return strings.Join(open, " ")
}
