package member

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// minIDPrefixLen is the minimum length of an abbreviated ID. A mistaken "3" must not choose the node whose ID happens to begin with it.
const minIDPrefixLen = 4

var errNoMember = errors.New("no member has this address or id")

// find returns the only member that a name stands for.
func find(c *overview.Cluster, name string) (overview.Node, error) {
	found := matches(c, name)
	switch len(found) {
	case 0:
		return overview.Node{}, fmt.Errorf("%w: %q; the members are %s", errNoMember, name, describe(c.Nodes))
	case 1:
		return found[0], nil
	default:
		return overview.Node{}, fmt.Errorf("%q fits several members: %s", name, describe(found))
	}
}

// matches returns the members that a name may stand for. It tries IDs, addresses, hosts and ID prefixes, in this order.
func matches(c *overview.Cluster, name string) []overview.Node {
	if name == "" {
		return nil
	}
	for _, fits := range []func(overview.Node) bool{
		func(n overview.Node) bool { return n.ID == name },
		func(n overview.Node) bool { return n.Addr == name || n.ClusterAddr == name },
		func(n overview.Node) bool {
			return slices.Contains(aliases(name), n.Addr) || slices.Contains(aliases(name), n.ClusterAddr)
		},
		func(n overview.Node) bool {
			host, _, _ := net.SplitHostPort(n.Name())
			return host == name || "["+host+"]" == name
		},
		func(n overview.Node) bool { return len(name) >= minIDPrefixLen && strings.HasPrefix(n.ID, name) },
	} {
		if found := filter(c.Nodes, fits); len(found) > 0 {
			return found
		}
	}
	return nil
}

// aliases returns the other ways to write an address on localhost.
func aliases(addr string) []string {
	host, port, _ := net.SplitHostPort(addr)
	switch host {
	case "localhost":
		return []string{"127.0.0.1:" + port, "[::1]:" + port}
	case "127.0.0.1", "::1":
		return []string{"localhost:" + port}
	}
	return nil
}

func describe(nodes []overview.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, fmt.Sprintf("%s (id %s)", n.Name(), n.ID))
	}
	return strings.Join(names, ", ")
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !keep(v) })
}
