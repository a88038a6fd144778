package setup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/config"
)

// complete returns the options for some flags, each with one value.
func complete(t *testing.T, args ...string) *Options {
	t.Helper()
	m := thisMachine()
	m.lookup = func(string) []string { return nil }
	return completeOn(t, m, args...)
}

// completeOn is like complete, but on the given machine.
func completeOn(t *testing.T, m *machine, args ...string) *Options {
	t.Helper()
	o := &Options{Config: config.New(), machine: m}
	for flag := range slices.Chunk(args, 2) {
		if err := o.Config.Set(strings.TrimPrefix(flag[0], "--"), flag[1]); err != nil {
			t.Fatal(err)
		}
	}
	if err := o.Complete(); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return o
}

// TestSecret: the cluster secret can come from a parameter or a file. The configuration must never show it.
func TestSecret(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("in a file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{"in a flag": {"--cluster-secret", "in a flag"}, "in a file": {"--cluster-secret-file", file}} {
		o := complete(t, args...)
		if shown := o.Config.Get("cluster-secret"); string(o.Secret) != want || shown != "" {
			t.Errorf("%q: the secret is %q, and the configuration shows %q", args, o.Secret, shown)
		}
	}
}

// TestAddresses tests the addresses that result from bind, port and similar parameters.
func TestAddresses(t *testing.T) {
	for _, c := range []struct {
		args string
		want Addresses
	}{
		{"", Addresses{"127.0.0.1:16379", "127.0.0.1:16379", "127.0.0.1:6379"}},
		{"--port 7001 --raft-port 9", Addresses{"127.0.0.1:9", "127.0.0.1:9", "127.0.0.1:7001"}},
		{"--bind ::1", Addresses{"[::1]:16379", "[::1]:16379", "[::1]:6379"}},
		{"--bind * --announce-host db1 --cluster-secret s", Addresses{"0.0.0.0:16379", "db1:16379", "db1:6379"}},
		{"--bind 192.0.2.1 --cluster-secret s", Addresses{"192.0.2.1:16379", "192.0.2.1:16379", "192.0.2.1:6379"}},
		{"--bind 0.0.0.0 --join 127.0.0.1:1 --cluster-secret s", Addresses{"0.0.0.0:16379", "127.0.0.1:16379", "127.0.0.1:6379"}},
	} {
		if got := complete(t, strings.Fields(c.args)...).Addresses; got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.args, got, c.want)
		}
	}
}

// TestOptionalAddress: the cluster port skips optional addresses that the machine lacks.
func TestOptionalAddress(t *testing.T) {
	for value, want := range map[string]string{
		"-192.0.2.9 0.0.0.0":              "tcp4 0.0.0.0:16379",
		"-192.0.2.9 -192.0.2.8 127.0.0.1": "tcp 127.0.0.1:16379",
		"-127.0.0.1 0.0.0.0":              "tcp 127.0.0.1:16379",
		"192.0.2.9 0.0.0.0":               "tcp 192.0.2.9:16379",
		"-192.0.2.9":                      "tcp 192.0.2.9:16379",
	} {
		o := complete(t, "--bind", value, "--cluster-secret", "s", "--announce-host", "127.0.0.1")
		if got := o.ListenNetwork + " " + o.Addresses.Listen; got != want {
			t.Errorf("bind %s: got %s, want %s", value, got, want)
		}
	}
}
