package setup

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/server/internal/bind"
)

// chooseFamilies sets ListenNetwork. If the first address of bind is a wildcard, the cluster port listens in every address family for which
// bind has a wildcard.
//
// Up to version 0.2.0, a wildcard opened both families. So a member may be known by an address in the family that bind lacks, and not
// listening in that family would cut the member off. In that case chooseFamilies opens both, and sets BindWarning.
func (o *Options) chooseFamilies(bound []bind.Address) {
	family := onlyFamily(bound)
	announced, _, _ := net.SplitHostPort(o.Addresses.Advertise)
	if family == bind.Any || o.machine.isReachable(announced, family) {
		o.ListenNetwork = "tcp" + string(family)
		return
	}
	o.ListenNetwork = "tcp"
	o.BindWarning = fmt.Sprintf("bind opens only IPv%s, which may not reach this node at %s, so the node listens on both IPv4 and IPv6: "+
		"set bind to `0.0.0.0 ::`, or announce-host to an IPv%[1]s address", family, announced)

	wasDualStack := !strings.HasSuffix(bound[0].Word, "*") // in 0.2.0, a star opened both families only for the cluster port
	isListed := slices.ContainsFunc(bound, func(a bind.Address) bool { return a.Host == announced })
	if wasDualStack && !isListed {
		otherWildcard := map[bind.Family]string{bind.IPv4: "-::*", bind.IPv6: "-*"}[family]
		o.Config.Adjust("bind", bound[0].Word+" "+otherWildcard) // the two wildcards cover all further addresses
	}
}

// onlyFamily returns the family of the first address in bound, if that address is a wildcard and bound has no wildcard for the other
// family. Otherwise it returns Any.
func onlyFamily(bound []bind.Address) bind.Family {
	family := bind.FamilyOf(bound[0].Host)
	opensOther := func(a bind.Address) bool { return a.IsWildcard() && bind.FamilyOf(a.Host) != family }
	if !bound[0].IsWildcard() || slices.ContainsFunc(bound, opensOther) {
		return bind.Any
	}
	return family
}
