package remote

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// An address is a host, with or without a port.
type address struct {
	host string // without brackets
	port int    // 0 if there is none
}

// parseAddress reads HOST or HOST:PORT. An IPv6 address needs brackets only if a port follows. The error does not quote text, which may be a
// URL with a password.
func parseAddress(text string) (address, error) {
	bare := strings.Trim(text, "[]")
	_, notIP := netip.ParseAddr(bare)
	switch {
	case strings.HasPrefix(text, "-"):
		return address{}, errors.New("want a host, not another flag; --help prints help")
	case strings.ContainsAny(text, "/@"):
		return address{}, errors.New("want a host or host:port; -u takes a URL")
	case notIP == nil || !strings.Contains(text, ":"):
		return address{host: bare}, nil
	}
	host, portText, err := net.SplitHostPort(text)
	if err != nil || host == "" {
		return address{}, errors.New("want a host or host:port, with an IPv6 address in brackets, as in [::1]:6379")
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || port == 0 {
		return address{}, errors.New("the port after the colon must be from 1 to 65535")
	}
	return address{host, int(port)}, nil
}

// hostValue is the value of -h. It implements pflag.Value and cli.ArgumentValue.
type hostValue struct {
	flag     address
	argument address // the zero value unless the subcommand's argument is host:port
}

func (h *hostValue) String() string { return h.flag.host }

func (h *hostValue) Type() string { return "string" }

func (h *hostValue) Set(text string) (err error) {
	h.flag, err = parseAddress(text)
	return err
}

// SetArgument accepts only host:port. A single word is more likely to be a mistake than a host.
func (h *hostValue) SetArgument(text string) bool {
	a, err := parseAddress(text)
	if err != nil || a.port == 0 {
		return false
	}
	h.argument = a
	return true
}

func (h *hostValue) hasArgument() bool { return h.argument != address{} }

// withPort returns the host and the port to connect to. port is the value of -p, and given says whether -p is on the command line.
func (h *hostValue) withPort(port int, given bool) (address, error) {
	a := cmp.Or(h.argument, h.flag)
	if given && a.port != 0 && a.port != port {
		return a, fmt.Errorf("the address has port %d, but --port is %d: give only one of them", a.port, port)
	}
	a.port = cmp.Or(a.port, port)
	return a, nil
}
