package joining

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node/internal/firstdata"
	"github.com/redraftdb/redraft/server/node/internal/setup"
)

// NewDiscovery returns the settings with which new nodes find each other and create a cluster, or nil without bootstrap-expect.
func NewDiscovery(o *setup.Options) *cluster.Discovery {
	c := o.Config
	if c.Int("bootstrap-expect") == 0 {
		return nil
	}
	resolver := joinResolver{targets: strings.Split(c.Get("join"), ","), raftPort: c.Int("raft-port"), own: o.Addresses.Advertise,
		lookup: net.DefaultResolver.LookupNetIP}
	return &cluster.Discovery{
		Expect:         int(c.Int("bootstrap-expect")),
		Addresses:      resolver.clusterAddresses,
		ReplaceTimeout: time.Duration(c.Int("replace-timeout")) * time.Millisecond,
		FirstData:      firstdata.Settings(o),
		HasData:        firstdata.InDirectory(c),
	}
}

// joinResolver finds the cluster ports of the nodes that --join names.
type joinResolver struct {
	targets  []string // host:port, with the client port
	raftPort int64    // the cluster port of all nodes; 0 for the client port plus config.ClusterPortOffset
	own      string   // the cluster address of this node
	lookup   func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// clusterAddresses implements cluster.Discovery.Addresses. It resolves all names at the same time.
func (n joinResolver) clusterAddresses(ctx context.Context) ([]string, error) {
	type result struct {
		addrs []string
		err   error
	}
	results := make(chan result, len(n.targets))
	for _, target := range n.targets {
		go func() {
			addrs, err := n.resolve(ctx, target)
			results <- result{addrs, err}
		}()
	}
	var all []string
	var failures []error
	for range n.targets {
		r := <-results
		all = append(all, r.addrs...)
		failures = append(failures, r.err)
	}
	slices.Sort(all)
	return slices.Compact(all), errors.Join(failures...)
}

// resolve returns the cluster addresses of one target. If the name has both IPv4 and IPv6 addresses, only those in this node's own address
// family are used, because a node may listen on only one family. If this node is known by a host name, IPv4 is used.
func (n joinResolver) resolve(ctx context.Context, target string) ([]string, error) {
	host, portText, _ := net.SplitHostPort(target) // the parameter has been validated
	port, err := strconv.ParseInt(portText, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("the port of %s is not a number", target)
	}
	ips, err := n.lookup(ctx, "ip", host)
	own, _ := netip.ParseAddrPort(n.own) // zero for a host name
	preferred := func(ip netip.Addr) bool { return ip.Unmap().Is6() == own.Addr().Is6() }
	hasPreferred := slices.ContainsFunc(ips, preferred)
	var addrs []string
	for _, ip := range ips {
		if preferred(ip) || !hasPreferred {
			clusterPort := cmp.Or(n.raftPort, port+config.ClusterPortOffset)
			addrs = append(addrs, net.JoinHostPort(ip.Unmap().String(), strconv.FormatInt(clusterPort, 10)))
		}
	}
	return addrs, err
}
