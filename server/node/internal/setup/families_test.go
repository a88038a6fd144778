package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/internal/bind"
)

const v4, v6, dual = "192.0.2.1", "2001:db8::1", v6 + " " + v4

// fakeMachine returns a machine with the given global addresses. It resolves a few names, and prefers IPv6.
func fakeMachine(global string) *machine {
	names := map[string]string{"four": v4, "six": v6, "both": dual, "hidden": "127.0.1.1"}
	m := &machine{
		global: func() []string { return strings.Fields(global) },
		lookup: func(host string) []string { return strings.Fields(names[host]) },
	}
	m.source = func(f bind.Family, target string) []string {
		hosts := m.lookup(strings.TrimSuffix(target, ":1"))
		if f == bind.Any {
			return hosts
		}
		return inFamily(hosts, f)
	}
	return m
}

// TestAnnouncedFamily: a node opens the family that bind lacks only if its announced host may need it.
func TestAnnouncedFamily(t *testing.T) {
	for _, test := range []struct{ machine, bind, announce, network, clients string }{
		{dual, "0.0.0.0", "both", "tcp4", "0.0.0.0"},
		{dual, "0.0.0.0", "six", "tcp", "0.0.0.0 -::*"},
		{dual, "::", "four", "tcp", ":: -*"},
		{dual, "*", v6, "tcp", "*"},
		{dual, "0.0.0.0 -::1", v6, "tcp", "0.0.0.0 -::*"},
		{dual, "0.0.0.0 " + v6, v6, "tcp", "0.0.0.0 " + v6},
		{dual, "0.0.0.0", "unknown", "tcp", "0.0.0.0 -::*"},
		{v4, "0.0.0.0", "unknown", "tcp4", "0.0.0.0"},
		{dual, "0.0.0.0", "hidden", "tcp4", "0.0.0.0"},
		{v6, "0.0.0.0", "hidden", "tcp", "0.0.0.0 -::*"},
	} {
		o := completeOn(t, fakeMachine(test.machine), "--cluster-secret", "s", "--bind", test.bind, "--announce-host", test.announce)
		clients := o.Config.Get("bind")
		if o.ListenNetwork != test.network || clients != test.clients || (o.BindWarning != "") != (test.network == "tcp") {
			t.Errorf("%+v: got %s, %q, and the warning %q", test, o.ListenNetwork, clients, o.BindWarning)
		}
	}
}

// TestOwnFamily: without announce-host, a new node prefers the family of bind, and a member keeps the family that it had.
func TestOwnFamily(t *testing.T) {
	const at4, at6 = v4 + ":16379", "[" + v6 + "]:16379"
	for _, test := range []struct{ machine, bind, join, last, want string }{
		{dual, "0.0.0.0", "", "", at4},
		{dual, "::", "", "", at6},
		{dual, "::", "", at4, at4},
		{v4, "::", "", "", at4},
		{"", "::", "", "", "[::1]:16379"},
		{dual, "0.0.0.0", "both:1", "", at4},
		{dual, "0.0.0.0", "both:1", at6, at6},
		{dual, "0.0.0.0", "unknown:1,six:1", "", at6},
		{dual, "* -::*", "both:1", at4, at4},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "node.json"), fmt.Appendf(nil, `{"cluster_addr":%q}`, test.last), 0o600); err != nil {
			t.Fatal(err)
		}
		o := completeOn(t, fakeMachine(test.machine), "--cluster-secret", "s", "--bind", test.bind, "--join", test.join, "--dir", dir)
		if o.Addresses.Advertise != test.want {
			t.Errorf("%+v: got %s", test, o.Addresses.Advertise)
		}
	}
}
