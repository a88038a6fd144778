package identity

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/identity/authority"
)

// connect connects a client to a server, which sends one byte. It returns the client's connection state and error.
func connect(t *testing.T, serverConfig, clientConfig *tls.Config) (tls.ConnectionState, error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	done := make(chan struct{})
	defer func() { <-done }()
	go func() {
		defer close(done)
		conn, err := l.Accept()
		if err != nil {
			return
		}
		server := tls.Server(conn, serverConfig)
		_ = server.SetDeadline(time.Now().Add(10 * time.Second))
		if err := server.Handshake(); err == nil {
			_, _ = server.Write([]byte("!"))
		} else {
			t.Logf("the server's handshake: %v", err)
		}
		_ = server.Close()
	}()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	client := tls.Client(conn, clientConfig)
	defer client.Close()
	_ = client.SetDeadline(time.Now().Add(10 * time.Second))
	_, err = io.ReadFull(client, make([]byte, 1)) // ReadFull returns no error if the byte and the end arrive together
	return client.ConnectionState(), err
}

func load(t *testing.T, o Options) *Identity {
	t.Helper()
	i, err := Load(o)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

// TestAuth: a server must check the certificates of clients according to Auth, and a client must check the certificate of the
// server.
func TestAuth(t *testing.T) {
	t.Parallel()
	ours, theirs := authority.New(t), authority.New(t)
	pair := func(a *authority.Authority, l authority.Leaf) Pair {
		cert, key := a.Issue(l)
		return Pair{Cert: cert, Key: key}
	}
	good, foreign := pair(ours, authority.Leaf{Name: "good"}), pair(theirs, authority.Leaf{Name: "foreign"})
	late := pair(ours, authority.Leaf{Name: "late", Until: time.Now().Add(-time.Hour)})
	for _, c := range []struct {
		name         string
		auth         Auth
		server, peer Pair
		trusted      string
		ok           bool
	}{
		{"not required", AuthNone, good, Pair{}, ours.File, true},
		{"required", AuthRequired, good, good, ours.File, true},
		{"required but missing", AuthRequired, good, Pair{}, ours.File, false},
		{"required, from another authority", AuthRequired, good, foreign, ours.File, false},
		{"required but expired", AuthRequired, good, late, ours.File, false},
		{"optional and missing", AuthOptional, good, Pair{}, ours.File, true},
		{"optional", AuthOptional, good, good, ours.File, true},
		{"optional, from another authority", AuthOptional, good, foreign, ours.File, false},
		{"server certificate from another authority", AuthNone, foreign, Pair{}, ours.File, false},
		{"expired server certificate", AuthNone, late, Pair{}, ours.File, false},
	} {
		server := load(t, Options{Own: c.server, CAFile: ours.File})
		client := load(t, Options{Own: c.peer, CAFile: c.trusted})
		if _, err := connect(t, server.ServerConfig(c.auth), client.ClientConfig("any")); (err == nil) != c.ok {
			t.Errorf("%s: got error %v, want success: %v", c.name, err, c.ok)
		}
	}
	// Without CAFile and CADir, the client must trust only the operating system's CAs.
	if _, err := connect(t, load(t, Options{Own: good}).ServerConfig(AuthNone), load(t, Options{}).ClientConfig("localhost")); err == nil {
		t.Error("the client trusted an authority that the operating system does not know")
	}
	// Options.Client must be used as the certificate for outgoing connections.
	both := load(t, Options{Own: foreign, Client: good, CAFile: ours.File})
	if _, err := connect(t, load(t, Options{Own: good, CAFile: ours.File}).ServerConfig(AuthRequired), both.ClientConfig("")); err != nil {
		t.Error(err)
	}
}

func TestProtocols(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		list     string
		min, max uint16
	}{
		{"", tls.VersionTLS12, tls.VersionTLS13},
		{"TLSv1.2", tls.VersionTLS12, tls.VersionTLS12},
		{"TLSv1.3", tls.VersionTLS13, tls.VersionTLS13},
		{"tlsv1.3  TLSV1.2", tls.VersionTLS12, tls.VersionTLS13},
		{"TLSv1 TLSv1.1 TLSv1.2 TLSv1.3", tls.VersionTLS10, tls.VersionTLS13},
		{"TLSv1 TLSv1.2", 0, 0},
		{"TLSv1.4", 0, 0},
		{"SSLv3", 0, 0},
	} {
		p, err := ParseProtocols(c.list)
		if (err != nil) != (c.max == 0) || err == nil && (p != Protocols{c.min, c.max}) {
			t.Errorf("ParseProtocols(%q) = %x, %v", c.list, p, err)
		}
	}
}

func TestCiphers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		list string
		want []string // standard names of the suites; nil means an error, and an empty list the defaults
	}{
		{"", []string{}},
		{"DEFAULT", []string{}},
		{"AES128-SHA256", []string{"TLS_RSA_WITH_AES_128_CBC_SHA256"}},
		{"ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-CHACHA20-POLY1305", []string{"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256"}},
		{"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,ECDHE-RSA-DES-CBC3-SHA", []string{"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"}},
		{"AES128-SHA:AES256-SHA:-AES128-SHA", []string{"TLS_RSA_WITH_AES_256_CBC_SHA"}},
		{"!AES128-SHA:AES128-SHA:AES256-SHA", []string{"TLS_RSA_WITH_AES_256_CBC_SHA"}},
		{"HIGH", nil},
		{"AES128-SHA:-AES128-SHA", nil},
		{"TLS_AES_128_GCM_SHA256", nil},
	} {
		ids, err := ParseCiphers(c.list)
		var names []string
		for _, id := range ids {
			names = append(names, tls.CipherSuiteName(id))
		}
		if (err != nil) != (c.want == nil) || strings.Join(names, " ") != strings.Join(c.want, " ") {
			t.Errorf("ParseCiphers(%q) returned %q, %v, want %q", c.list, names, err, c.want)
		}
	}
	without, err := ParseCiphers("DEFAULT:-ECDHE-RSA-AES128-GCM-SHA256")
	if _, usual := suites(); err != nil || len(without) != len(usual)-1 {
		t.Errorf("the default suites without one: got %[2]d of %[1]d, %[3]v", len(usual), len(without), err)
	}
}

// TestCipherNames compares the OpenSSL names of the cipher suites with those that openssl prints.
func TestCipherNames(t *testing.T) {
	t.Parallel()
	openssl := need(t, "openssl")
	known, _ := suites()
	for name, id := range known {
		if strings.HasPrefix(name, "TLS_") {
			continue
		}
		out, err := exec.Command(openssl, "ciphers", "-stdname", name+":@SECLEVEL=0").CombinedOutput()
		if strings.Contains(name, "RC4") || strings.Contains(name, "DES") {
			continue // some builds of openssl lack these suites
		}
		if err != nil || !strings.Contains(string(out), tls.CipherSuiteName(id)+" ") {
			t.Errorf("suite %s is %s in redraft, but openssl says: %s %v", name, tls.CipherSuiteName(id), out, err)
		}
	}
}

// need returns the path of a program. If the program is missing, the test is skipped, and fails in CI.
func need(t *testing.T, program string) string {
	t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		if os.Getenv("REDRAFT_CI") == "1" {
			t.Fatalf("%s is missing, and CI must not skip this test", program)
		}
		t.Skipf("skipped: %s is missing", program)
	}
	return path
}

// TestEncryptedKeys reads keys that openssl has encrypted with all supported algorithms.
func TestEncryptedKeys(t *testing.T) {
	t.Parallel()
	openssl := need(t, "openssl")
	ca := authority.New(t)
	for _, kind := range []struct {
		rsa     bool
		convert []string
	}{
		{true, []string{"pkcs8", "-topk8", "-v2", "aes-256-cbc"}},
		{true, []string{"pkcs8", "-topk8", "-v2", "aes-128-cbc", "-v2prf", "hmacWithSHA1"}},
		{false, []string{"pkcs8", "-topk8", "-v2", "aes-192-cbc", "-v2prf", "hmacWithSHA512"}},
		{false, []string{"pkcs8", "-topk8", "-v2", "des3", "-v2prf", "hmacWithSHA384"}},
		{true, []string{"rsa", "-aes256"}},
		{true, []string{"rsa", "-traditional", "-aes256"}},
		{true, []string{"rsa", "-traditional", "-aes128"}},
		{true, []string{"rsa", "-traditional", "-des3"}},
		{false, []string{"ec", "-aes192"}},
	} {
		cert, key := ca.Issue(authority.Leaf{Name: "node", RSA: kind.rsa})
		sealed := filepath.Join(t.TempDir(), "sealed.key")
		args := append(kind.convert, "-in", key, "-out", sealed, "-passout", "pass:1234")
		if out, err := exec.Command(openssl, args...).CombinedOutput(); err != nil {
			t.Fatalf("openssl %q: %v: %s", args, err, out)
		}
		if _, err := Load(Options{Own: Pair{cert, sealed, "1234"}}); err != nil {
			t.Errorf("openssl %q: %v", kind.convert, err)
		}
		for pass, want := range map[string]error{"": errNoPass, "12345": errPass} {
			if _, err := Load(Options{Own: Pair{cert, sealed, pass}}); !errors.Is(err, want) {
				t.Errorf("openssl %q with the password %q: got %v, want %v", kind.convert, pass, err, want)
			}
		}
	}
	cert, key := ca.Issue(authority.Leaf{Name: "node"})
	sealed := filepath.Join(t.TempDir(), "sealed.key")
	if out, err := exec.Command(openssl, "pkcs8", "-topk8", "-scrypt", "-in", key, "-out", sealed, "-passout", "pass:1").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if _, err := Load(Options{Own: Pair{cert, sealed, "1"}}); !errors.Is(err, errAlgorithm) {
		t.Errorf("a key encrypted with scrypt: %v, want errAlgorithm", err)
	}
}

// TestRefusals: invalid options must be refused with an error that names the file or setting.
func TestRefusals(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "one"})
	_, other := ca.Issue(authority.Leaf{Name: "two"})
	empty := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		o    Options
		want string
	}{
		{Options{Own: Pair{Cert: cert}}, ErrPair.Error()},
		{Options{Own: Pair{Cert: cert, Key: key}, Client: Pair{Key: key}}, ErrPair.Error()},
		{Options{Own: Pair{Cert: "/no/such", Key: key}}, "/no/such"},
		{Options{Own: Pair{Cert: cert, Key: "/no/such"}}, "/no/such"},
		{Options{Own: Pair{Cert: cert, Key: cert}}, errNoKey.Error()},
		{Options{Own: Pair{Cert: cert, Key: other}}, "private key does not match"},
		{Options{Own: Pair{Cert: key, Key: key}}, key},
		{Options{CAFile: "/no/such"}, "/no/such"},
		{Options{CAFile: empty}, "no certificate"},
		{Options{CADir: filepath.Dir(empty)}, "has a certificate"},
		{Options{CADir: empty}, "not a directory"},
		{Options{Protocols: "x"}, "not a version of TLS"},
		{Options{Ciphers: "x"}, "not a supported cipher suite"},
	} {
		if _, err := Load(c.o); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got error %v, want one with %q", c.o, err, c.want)
		}
	}
	if _, err := Load(Options{CADir: filepath.Dir(ca.File)}); err != nil {
		t.Errorf("a directory with a certificate: %v", err)
	}
}

// TestTickets: clients must be able to resume sessions, unless tickets are disabled or have expired.
func TestTickets(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "node"})
	for _, c := range []struct {
		tickets   bool
		life      time.Duration
		protocols string
		resumed   bool
	}{
		{true, time.Hour, "TLSv1.3", true},
		{true, time.Hour, "TLSv1.2", true},
		{true, 0, "TLSv1.3", true},
		{true, time.Nanosecond, "TLSv1.3", false},
		{true, time.Nanosecond, "TLSv1.2", false},
		{false, time.Hour, "TLSv1.3", false},
	} {
		server := load(t, Options{Own: Pair{Cert: cert, Key: key}, Protocols: c.protocols, Tickets: c.tickets, TicketLife: c.life}).ServerConfig(AuthNone)
		client := load(t, Options{CAFile: ca.File}).ClientConfig("node")
		client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		for i := range 3 {
			state, err := connect(t, server, client)
			if err != nil {
				t.Fatalf("%+v: connection %d: %v", c, i, err)
			}
			if state.DidResume != (c.resumed && i > 0) {
				t.Errorf("%+v: connection %d was resumed: %v, want %v", c, i, state.DidResume, c.resumed && i > 0)
			}
		}
	}
}

// FuzzKey: whatever a file contains, readKey must not panic or take a long time.
func FuzzKey(f *testing.F) {
	f.Add([]byte("-----BEGIN ENCRYPTED PRIVATE KEY-----\nMAAA\n-----END ENCRYPTED PRIVATE KEY-----\n"))
	f.Add([]byte("-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00112233445566778899AABBCCDDEEFF\n\nMAAA\n-----END RSA PRIVATE KEY-----\n"))
	path := filepath.Join(f.TempDir(), "key")
	f.Fuzz(func(t *testing.T, b []byte) {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		_, _ = readKey(path, "password")
	})
}
