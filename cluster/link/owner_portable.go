//go:build !linux

package link

import "net/netip"

func socketOwner(_, _ netip.AddrPort) (uid int, err error) { return 0, errNoOwners }
