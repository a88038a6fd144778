// Package bind parses the bind parameter. As in Redis, a wildcard address covers only its own address family. By default, package net would
// listen on both IPv4 and IPv6.
package bind

import (
	"net/netip"
	"strings"
)

// A Family is an address family. Its value is the suffix of a network in package net, as in "tcp4".
type Family string

// The families.
const (
	Any  Family = ""
	IPv4 Family = "4"
	IPv6 Family = "6"
)

// FamilyOf returns the family of an IP address, or Any for a host name.
func FamilyOf(host string) Family {
	ip, err := netip.ParseAddr(host)
	switch {
	case err != nil:
		return Any
	case ip.Unmap().Is4():
		return IPv4
	}
	return IPv6
}

// An Address is one word of the parameter.
type Address struct {
	Word     string // as it was written
	Host     string // an IP address or a name
	Optional bool   // it is not an error if this machine lacks the address
}

// Parse returns the addresses in a value of bind. There is at least one, because an empty value means all addresses of both families.
func Parse(value string) (list []Address) {
	words := strings.Fields(value)
	if len(words) == 0 {
		words = []string{"*", "-::*"}
	}
	for _, word := range words {
		host, optional := strings.CutPrefix(word, "-")
		switch host {
		case "*":
			host = "0.0.0.0"
		case "::*":
			host = "::"
		}
		list = append(list, Address{word, host, optional})
	}
	return list
}

// IsWildcard reports whether a stands for all addresses of its family.
func (a Address) IsWildcard() bool {
	ip, _ := netip.ParseAddr(a.Host) // the zero value for a name
	return ip.Unmap().IsUnspecified()
}

// Network returns the network to pass to net.Listen.
func (a Address) Network() string {
	if a.IsWildcard() {
		return "tcp" + string(FamilyOf(a.Host))
	}
	return "tcp"
}
