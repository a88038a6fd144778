package listen

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/config"
)

func TestEndpoints(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{
		"":                           "tcp 127.0.0.1:6379 false false, tcp [::1]:6379 false true",
		"bind=":                      "tcp4 0.0.0.0:6379 false false, tcp6 [::]:6379 false true",
		"bind=::* port=0 tls-port=7": "tcp6 [::]:7 true false",
		"bind=db1 port=1 tls-port=2 unixsocket=/so": "tcp db1:1 false false, tcp db1:2 true false, unix /so false false",
		"port=0": "",
	} {
		c := config.New()
		for setting := range strings.FieldsSeq(settings) {
			name, value, _ := strings.Cut(setting, "=")
			if err := c.Set(name, value); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for _, e := range Endpoints(c) {
			got = append(got, fmt.Sprint(e.Network, " ", e.Address, " ", e.TLS, " ", e.Optional))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("settings %q: got the endpoints %q, want %q", settings, got, want)
		}
	}
}

// accept accepts and closes connections until the listener is closed.
func accept(l Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		_ = conn.Close()
	}
}

func TestSet(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s.sock")
	socket, ipv4 := Endpoint{Network: "unix", Address: path}, Endpoint{Network: "tcp", Address: "127.0.0.1:0"}
	foreign := Endpoint{Network: "tcp", Address: "203.0.113.9:0"}
	optional := foreign
	optional.Optional = true

	s := NewSet(accept)
	defer s.Wait()
	defer s.Close()
	own, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.Add(Listener{Listener: own})
	for _, step := range []struct {
		endpoints []Endpoint
		want      int // the number of listeners, including own
		fails     bool
	}{
		{[]Endpoint{socket, ipv4, optional}, 3, false},
		{[]Endpoint{socket}, 2, false},
		{[]Endpoint{socket, ipv4, foreign}, 2, true}, // if one endpoint fails, none is opened
		{[]Endpoint{optional}, 1, true},              // an error, because no client could connect
		{[]Endpoint{ipv4}, 2, false},
		{nil, 1, false},
	} {
		s.Retain(step.endpoints)
		if err := s.Open(step.endpoints, 0o700); (err != nil) != step.fails {
			t.Errorf("opening %v: got error %v, want an error: %v", step.endpoints, err, step.fails)
		}
		if got := s.Addrs(); len(got) != step.want {
			t.Errorf("after opening %v, the set listens on %v, want %d addresses", step.endpoints, got, step.want)
		}
		if slices.Contains(step.endpoints, socket) {
			if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o700 {
				t.Errorf("the socket has the mode %v, %v, want 0700", info.Mode(), err)
			}
		}
	}
	s.Close()
	late, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.Add(Listener{Listener: late})
	if _, err := late.Accept(); err == nil {
		t.Error("a listener that was added after Close is still open")
	}
}
