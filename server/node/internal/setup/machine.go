package setup

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/server/internal/bind"
)

// lookupTimeout limits how long a starting node waits to resolve its own name.
const lookupTimeout = 2 * time.Second

// machine answers questions about the network of the machine on which the node runs. Each function returns IP addresses, or nil if it fails.
type machine struct {
	global func() []string                             // its addresses that other machines can reach
	source func(f bind.Family, target string) []string // the address from which it would connect to host:port
	lookup func(host string) []string                  // the addresses of a name
}

func thisMachine() *machine { return &machine{globalAddresses, sourceAddress, lookupHost} }

func globalAddresses() (hosts []string) {
	addresses, _ := net.InterfaceAddrs()
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			hosts = append(hosts, n.IP.String())
		}
	}
	return hosts
}

// sourceAddress returns the address from which this machine would connect to target. It does not send anything.
func sourceAddress(f bind.Family, target string) []string {
	conn, err := net.Dial("udp"+string(f), target)
	if err != nil {
		return nil
	}
	defer func() { _ = conn.Close() }()
	return []string{conn.LocalAddr().(*net.UDPAddr).IP.String()}
}

func lookupHost(host string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	hosts, _ := net.DefaultResolver.LookupHost(ctx, host)
	return hosts
}

// ownHost returns the address from which the machine would connect to the nodes in join, or else its first address that other machines
// can reach, or else a loopback address. Where there is a choice, the address has the preferred family.
func (m *machine) ownHost(join string, preferred bind.Family) string {
	for target := range strings.SplitSeq(join, ",") {
		hosts := m.source(bind.Any, target)
		if len(hosts) == 0 {
			continue
		}
		if preferred != bind.Any && bind.FamilyOf(hosts[0]) != preferred {
			hosts = append(m.source(preferred, target), hosts...)
		}
		return hosts[0]
	}
	global := m.global()
	if preferred == bind.IPv6 {
		return slices.Concat(inFamily(global, bind.IPv6), global, []string{"::1"})[0]
	}
	return append(inFamily(global, bind.IPv4), "127.0.0.1")[0]
}

// isReachable reports whether a listener of one family is enough for clients that connect to host, which refers to this machine.
func (m *machine) isReachable(host string, f bind.Family) bool {
	if literal := bind.FamilyOf(host); literal != bind.Any {
		return literal == f
	}
	if host == "localhost" {
		return true
	}
	hosts, global := m.lookup(host), m.global()
	if len(hosts) == 0 { // a new pod's name appears in DNS only later, and may then resolve to any address of the machine
		return len(inFamily(global, f)) == len(global)
	}
	hosts = slices.DeleteFunc(hosts, isLoopback)
	if len(hosts) == 0 { // /etc/hosts maps the name to loopback, which hides the addresses that other machines get from DNS
		hosts = global
	}
	return len(hosts) == 0 || len(inFamily(hosts, f)) > 0
}

// inFamily returns the addresses that belong to a family.
func inFamily(hosts []string, f bind.Family) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return bind.FamilyOf(host) != f })
}
