package server

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// tlsNode is a server with one port without TLS and one with it.
type tlsNode struct {
	*node
	ca     *authority.Authority
	secure string // the address of the TLS port
}

// issueServer issues the certificate of a server with the given settings. An RSA key takes long to generate, so only a server that is
// limited to TLS 1.2 gets one: there the kind of key decides which cipher suites are possible. With REDRAFT_NIGHTLY=1 every server does.
func issueServer(ca *authority.Authority, settings []string) (cert, key string) {
	return ca.Issue(authority.Leaf{Name: "server", RSA: nightly() || slices.Contains(settings, "TLSv1.2")})
}

// startTLS starts a server with a certificate from a new authority.
func startTLS(t testing.TB, settings ...string) *tlsNode {
	t.Helper()
	ca := authority.New(t)
	cert, key := issueServer(ca, settings)
	settings = append([]string{"tls-port", "1", "tls-cert-file", cert, "tls-key-file", key, "tls-ca-cert-file", ca.File}, settings...)
	n := &tlsNode{node: start(t, settings...), ca: ca}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n.secure = l.Addr().String()
	n.srv.ServeTLS(l)
	return n
}

// onBoth runs a test on redraft and on redis-server, so that the test cannot expect something that Redis does not do.
func onBoth(t *testing.T, test func(t *testing.T, n *tlsNode), settings ...string) {
	t.Run("redraft", func(t *testing.T) { test(t, startTLS(t, settings...)) })
	t.Run("redis-server", func(t *testing.T) {
		ca := authority.New(t)
		cert, key := issueServer(ca, settings)
		var args []string
		for i := 0; i < len(settings); i += 2 {
			args = append(args, "--"+settings[i], settings[i+1])
		}
		args = append(args, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", ca.File)
		plain, secure := redistest.StartTLS(t, args...)
		test(t, &tlsNode{node: &node{t: t, addr: plain}, ca: ca, secure: secure})
	})
}

// config returns the configuration of a client that trusts the server's authority, and has no certificate.
func (n *tlsNode) config() *tls.Config {
	n.t.Helper()
	b, err := os.ReadFile(n.ca.File)
	if err != nil {
		n.t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(b)
	return &tls.Config{RootCAs: pool, ServerName: "localhost"}
}

// with returns config with a client certificate from the given authority.
func (n *tlsNode) with(a *authority.Authority, l authority.Leaf) *tls.Config {
	n.t.Helper()
	c := n.config()
	pair, err := tls.LoadX509KeyPair(a.Issue(l))
	if err != nil {
		n.t.Fatal(err)
	}
	c.Certificates = []tls.Certificate{pair}
	return c
}

// tryTLS connects with TLS and sends a PING. It returns the first error.
func (n *tlsNode) tryTLS(config *tls.Config) (*client, error) {
	n.t.Helper()
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 20 * time.Second}, "tcp", n.secure, config)
	if err != nil {
		return nil, err
	}
	n.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
	c := &client{t: n.t, conn: conn, in: bufio.NewReader(conn)}
	if _, err := io.WriteString(conn, request("ping")); err != nil {
		return nil, err
	}
	answer, err := readReply(c.in)
	if err == nil && answer != "+PONG" {
		err = fmt.Errorf("PING returned %q", answer)
	}
	return c, err
}

// dialTLS is like tryTLS, but the test fails if there is an error.
func (n *tlsNode) dialTLS(config *tls.Config) *client {
	n.t.Helper()
	c, err := n.tryTLS(config)
	if err != nil {
		n.t.Fatal(err)
	}
	return c
}

// TestTLSAndPlain: a port must disconnect clients that use TLS where there is none, or the other way round.
func TestTLSAndPlain(t *testing.T) { onBoth(t, tlsAndPlain, "tls-auth-clients", "no") }

func tlsAndPlain(t *testing.T, n *tlsNode) {
	plain := &node{t: t, addr: n.secure}
	c := plain.dial()
	c.send("ping")
	c.expectClosed()
	inline := plain.dial()
	_, _ = io.WriteString(inline.conn, "GET / HTTP/1.1\r\n\r\n")
	inline.expectClosed()
	// The port without TLS reads the start of a handshake as an inline command, and waits for its end.
	if _, err := tls.DialWithDialer(&net.Dialer{Timeout: 100 * time.Millisecond}, "tcp", n.addr, n.config()); err == nil {
		t.Error("a TLS handshake succeeded on the port without TLS")
	}
	secure := n.dialTLS(n.config())
	secure.expect("set key value", "+OK")
	n.dial().expect("get key", "value")
	secure.expect("get key", "value")
	if n.srv != nil {
		redistest.Eventually(t, "two clients to be left", func() bool { return clientCount(n.srv) == 2 })
	}
}

// TestTLSAuthClients tests the three values of tls-auth-clients, which CONFIG SET changes.
func TestTLSAuthClients(t *testing.T) { onBoth(t, tlsAuthClients) }

func tlsAuthClients(t *testing.T, n *tlsNode) {
	other := authority.New(t)
	good, foreign := n.with(n.ca, authority.Leaf{Name: "good"}), n.with(other, authority.Leaf{Name: "foreign"})
	late := n.with(n.ca, authority.Leaf{Name: "late", Until: time.Now().Add(-time.Minute)})
	admin := n.dialTLS(good)
	for _, c := range []struct {
		way                                   string
		nothing, goodOne, foreignOne, lateOne bool
	}{
		{"yes", false, true, false, false},
		{"no", true, true, true, true},
		{"optional", true, true, false, false},
		{"yes", false, true, false, false},
	} {
		admin.expect("config set tls-auth-clients "+c.way, "+OK")
		for i, config := range []*tls.Config{n.config(), good, foreign, late} {
			_, err := n.tryTLS(config)
			if want := []bool{c.nothing, c.goodOne, c.foreignOne, c.lateOne}[i]; (err == nil) != want {
				t.Errorf("tls-auth-clients %s, client %d: got error %v, want success: %v", c.way, i, err, want)
			}
		}
	}
	// The client must trust only servers with a certificate from its authority.
	if _, err := (&tlsNode{node: n.node, ca: other, secure: n.secure}).tryTLS((&tlsNode{node: n.node, ca: other}).config()); err == nil {
		t.Error("the client trusted a server with a certificate from another authority")
	}
}

func TestTLSProtocols(t *testing.T) { onBoth(t, tlsProtocols, "tls-auth-clients", "no") }

func tlsProtocols(t *testing.T, n *tlsNode) {
	only := func(version uint16) *tls.Config {
		c := n.config()
		c.MinVersion, c.MaxVersion = version, version
		return c
	}
	c := n.dial()
	for _, step := range []struct {
		list               string
		v11, v12, v13, bad bool
		own                bool // only for redraft: redis-server accepts lists with gaps, and OpenSSL does not support TLS 1.1
	}{
		{list: "", v12: true, v13: true},
		{list: "TLSv1.2", v12: true},
		{list: "TLSv1.3", v13: true},
		{list: "TLSv1.2 nonsense", bad: true, v13: true},
		{list: "TLSv1.1 TLSv1.2", v11: true, v12: true, own: true},
		{list: "TLSv1.1 TLSv1.3", bad: true, v11: true, v12: true, own: true},
	} {
		if step.own && n.srv == nil {
			continue
		}
		if got := c.do("config set tls-protocols '" + step.list + "'"); (got != "+OK") != step.bad {
			t.Errorf("tls-protocols %q: %s", step.list, got)
		}
		for version, want := range map[uint16]bool{tls.VersionTLS11: step.v11, tls.VersionTLS12: step.v12, tls.VersionTLS13: step.v13} {
			if _, err := n.tryTLS(only(version)); (err == nil) != want {
				t.Errorf("tls-protocols %q: connecting with %s returned %v, want success: %v", step.list, tls.VersionName(version), err, want)
			}
		}
	}
}

func TestTLSCiphers(t *testing.T) {
	t.Parallel()
	onBoth(t, tlsCiphers, "tls-auth-clients", "no", "tls-protocols", "TLSv1.2")
}

func tlsCiphers(t *testing.T, n *tlsNode) {
	with := func(suites ...uint16) *tls.Config {
		c := n.config()
		c.CipherSuites = suites
		return c
	}
	const small, large = tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
	c := n.dial()
	for _, step := range []struct {
		list         string
		small, large bool
	}{
		{"DEFAULT", true, true},
		{"DEFAULT:-ECDHE-RSA-AES128-GCM-SHA256", false, true},
		{"ECDHE-RSA-AES128-GCM-SHA256", true, false},
		{"", true, true},
	} {
		c.expect("config set tls-ciphers '"+step.list+"'", "+OK")
		for suite, want := range map[uint16]bool{small: step.small, large: step.large} {
			if _, err := n.tryTLS(with(suite)); (err == nil) != want {
				t.Errorf("tls-ciphers %q: connecting with %s returned %v, want success: %v", step.list, tls.CipherSuiteName(suite), err, want)
			}
		}
	}
	if got := c.do("config set tls-ciphers nosuch"); !strings.HasPrefix(got, "-ERR CONFIG SET failed (possibly related to argument 'tls-ciphers')") {
		t.Errorf("got %q, want a reply that begins with %q", got, "-ERR CONFIG SET failed (possibly related to argument 'tls-ciphers')")
	}
	if n.srv == nil {
		return
	}
	// The only value of tls-prefer-server-ciphers is yes, so the order of the client's list must not matter.
	for _, order := range [][]uint16{{small, large}, {large, small}} {
		got := n.dialTLS(with(order...)).conn.(*tls.Conn).ConnectionState().CipherSuite
		if got != small {
			t.Errorf("from the client's list %x, the server chose %x", order, got)
		}
	}
	c.expect("config set tls-prefer-server-ciphers no", "-ERR CONFIG SET failed (possibly related to argument 'tls-prefer-server-ciphers') - "+
		"only 'yes' is true of this server: the server chooses among the suites that both sides support")
}

// TestTLSReload: CONFIG SET must load the certificate files again, for new connections. If a file cannot be used, nothing must
// change.
func TestTLSReload(t *testing.T) { onBoth(t, tlsReload, "tls-auth-clients", "no") }

func tlsReload(t *testing.T, n *tlsNode) {
	serial := func(c *client) string {
		return c.conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	admin := n.dialTLS(n.config())
	first := serial(admin)
	cert, key := n.ca.Issue(authority.Leaf{Name: "server", RSA: true}) // this overwrites the same files
	if got := serial(n.dialTLS(n.config())); got != first {
		t.Error("the server used the new files before CONFIG SET")
	}
	admin.expect("config set tls-cert-file "+cert, "+OK")
	second := serial(n.dialTLS(n.config()))
	if second == first {
		t.Error("CONFIG SET did not load the new certificate")
	}
	cert3, key3 := n.ca.Issue(authority.Leaf{Name: "third", RSA: true})
	for _, bad := range []string{
		"config set tls-cert-file /no/such",
		"config set tls-cert-file " + cert3, // the key does not belong to this certificate
		"config set tls-key-file " + key3,
		"config set tls-ca-cert-file " + key3,
		"config set tls-cert-file ''",
		"config set tls-auth-clients yes tls-ca-cert-file ''",
		"config set maxclients 77 tls-key-file /no/such",
	} {
		if got := admin.do(bad); !strings.HasPrefix(got, "-ERR CONFIG SET failed (possibly related to argument 'tls-") ||
			!strings.Contains(got, "Unable to update TLS configuration") {
			t.Errorf("%s returned %s, want a refusal", bad, got)
		}
	}
	for name, want := range map[string]string{"tls-cert-file": cert, "tls-key-file": key, "maxclients": "10000", "tls-auth-clients": "no"} {
		admin.expect("config get "+name, "["+name+" "+want+"]")
	}
	if got := serial(n.dialTLS(n.config())); got != second {
		t.Error("the refused CONFIG SET changed the certificate")
	}
	admin.expect(fmt.Sprintf("config set tls-cert-file %s tls-key-file %s", cert3, key3), "+OK")
	if got := serial(n.dialTLS(n.config())); got == second {
		t.Error("CONFIG SET did not load the third certificate")
	}
	admin.expect("ping", "+PONG")
}

func TestTLSEncryptedKey(t *testing.T) { onBoth(t, tlsEncryptedKey, "tls-auth-clients", "no") }

func tlsEncryptedKey(t *testing.T, n *tlsNode) {
	openssl, err := exec.LookPath("openssl")
	if err != nil {
		if os.Getenv("REDRAFT_CI") == "1" {
			t.Fatal("openssl is missing, and CI must not skip this test")
		}
		t.Skip("skipped: openssl is missing")
	}
	c := n.dial()
	sealed := filepath.Join(t.TempDir(), "sealed.key")
	cert, plain := n.ca.Issue(authority.Leaf{Name: "server", RSA: true})
	c.expect("config set tls-cert-file "+cert+" tls-key-file "+plain, "+OK")
	if out, err := exec.Command(openssl, "rsa", "-in", plain, "-out", sealed, "-aes256", "-passout", "pass:1234").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got := c.do("config set tls-key-file " + sealed); !strings.Contains(got, "Unable to update TLS") {
		t.Errorf("got %q, want a reply that contains %q", got, "Unable to update TLS")
	}
	c.expect("config set tls-key-file-pass 1234", "+OK")
	c.expect("config set tls-key-file "+sealed, "+OK")
	n.dialTLS(n.config()).expect("ping", "+PONG")
}

// TestTLSSwitchPorts: CONFIG SET must be able to enable and disable TLS at the same port.
func TestTLSSwitchPorts(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "server"})
	free, err := net.Listen("tcp", redistest.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(free.Addr().String())
	n := start(t, "port", port, "bind", "127.0.0.1 -203.0.113.9", "tls-auth-clients", "no", "tls-cert-file", cert, "tls-key-file", key)
	at := &tlsNode{node: &node{t: t, addr: free.Addr().String()}, ca: ca, secure: free.Addr().String()}
	if err := n.srv.Listen(); err == nil {
		t.Fatal("Listen succeeded although the port is in use")
	}
	n = start(t, "port", port, "bind", "127.0.0.1 -203.0.113.9", "tls-auth-clients", "no", "tls-cert-file", cert, "tls-key-file", key)
	_ = free.Close()
	if err := n.srv.Listen(); err != nil {
		t.Fatal(err)
	}
	plain := at.dial()
	plain.expect("config set port 0", "+OK")
	plain.expect("config set tls-port "+port, "+OK")
	secure := at.dialTLS(at.config())
	redistest.Eventually(t, "INFO to show tcp_port", func() bool { return strings.Contains(secure.do("info server"), "tcp_port:") })
	if _, err := at.tryTLS(at.config()); err != nil {
		t.Fatal(err)
	}
	secure.expect("config set tls-port 0 port "+port, "+OK")
	at.dial().expect("ping", "+PONG")
	plain.expect("ping", "+PONG")                      // the connection stays open although its port was closed twice
	plain.expect("config set tls-cert-file ''", "+OK") // possible because no port uses TLS now
	if got := plain.do("config set tls-port " + port + " port 0"); !strings.Contains(got, "'tls-port') - Unable to update TLS configuration") {
		t.Errorf("got %q, want a reply that contains %q", got, "'tls-port') - Unable to update TLS configuration")
	}
	at.dial().expect("ping", "+PONG")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, other, _ := net.SplitHostPort(taken.Addr().String())
	if got := plain.do("config set port " + other); !strings.Contains(got, "'port') - Unable to listen on this port") {
		t.Errorf("got %q, want a reply that contains %q", got, "'port') - Unable to listen on this port")
	}
	plain.expect("config get port", "[port "+port+"]")
	at.dial().expect("ping", "+PONG")
}

// TestRefusedPortKeepsListener: a change of the port is refused because the TLS files are unusable. The old port must stay open.
func TestRefusedPortKeepsListener(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "server"})
	addr := redistest.FreeAddr(t)
	host, port, _ := net.SplitHostPort(addr)
	n := start(t, "port", "0", "tls-port", port, "bind", host, "tls-auth-clients", "no", "tls-cert-file", cert, "tls-key-file", key)
	if err := n.srv.Listen(); err != nil {
		t.Fatal(err)
	}
	at := &tlsNode{node: &node{t: t}, ca: ca, secure: addr}
	admin := at.dialTLS(at.config())
	if err := os.Remove(key); err != nil {
		t.Fatal(err)
	}
	if got := admin.do("config set tls-port 1"); !strings.Contains(got, "Unable to update TLS configuration") {
		t.Errorf("got %q, want a refusal", got)
	}
	at.dialTLS(at.config()).expect("ping", "+PONG")
}

// TestTLSHandshakeTakesTooLong: a client that does not complete the handshake must be disconnected, and must not delay other
// clients.
func TestTLSHandshakeTakesTooLong(t *testing.T) {
	t.Parallel()
	n := startTLS(t, "tls-auth-clients", "no")
	setHandshakeTimeout(n.srv, 100*time.Millisecond)
	slow := (&node{t: t, addr: n.secure}).dial()
	if _, err := slow.conn.Write([]byte{0x16, 3, 1, 0x3f}); err != nil {
		t.Fatal(err)
	}
	n.dial().expect("ping", "+PONG")
	slow.expectClosed()
	redistest.Eventually(t, "one client to be left", func() bool { return clientCount(n.srv) == 1 })
}

// TestTLSLimits: above maxclients, a client must be disconnected without an error, because there was no handshake. A client that
// protected mode refuses must get the error.
func TestTLSLimits(t *testing.T) {
	t.Parallel()
	n := startTLS(t, "tls-auth-clients", "no", "maxclients", "1")
	a := n.dial()
	a.expect("ping", "+PONG")
	if _, err := n.tryTLS(n.config()); err == nil {
		t.Error("a client above maxclients was accepted")
	}
	if got := a.info("stats")["rejected_connections"]; got != "1" {
		t.Errorf("rejected_connections is %s, want 1", got)
	}
	a.expect("config set maxclients 10", "+OK")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n.srv.ServeTLS(remoteListener{l})
	far := &tlsNode{node: n.node, ca: n.ca, secure: l.Addr().String()}
	if _, err := far.tryTLS(n.config()); err == nil || !strings.Contains(err.Error(), errs.Denied) {
		t.Errorf("a remote client in protected mode: %v, want errDenied", err)
	}
}

// TestTLSSessions tests blocking commands, large pipelines, CLIENT KILL and disconnections with TLS.
func TestTLSSessions(t *testing.T) {
	t.Parallel()
	n := startTLS(t, "tls-auth-clients", "no")
	c, plain := n.dialTLS(n.config()), n.dial()
	c.expect("blpop nothing 0.01", "(nil)")
	c.send("blpop list 0", "echo behind")
	n.waitBlocked(1)
	plain.expect("rpush list a", ":1")
	c.expectReplies("[list a]", "behind")
	big := strings.Repeat("x", 5<<20)
	c.expect("set big "+big, "+OK")
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		_, _ = io.WriteString(c.conn, strings.Repeat(request("get", "big"), 10)+strings.Repeat(request("ping"), 20000))
	}()
	for range 10 {
		if got := c.read(); got != big {
			t.Fatalf("got a reply of %d bytes, want the large value", len(got))
		}
	}
	for range 20000 {
		if got := c.read(); got != "+PONG" {
			t.Fatalf("got %s, want +PONG", got)
		}
	}
	<-sent
	c.send("blpop nothing 0")
	n.waitBlocked(1)
	_ = c.conn.Close()
	n.waitBlocked(0)
	killed := n.dialTLS(n.config())
	id := killed.do("client id")
	plain.expect("client kill id "+id[1:], ":1")
	killed.expectClosed()
}

// TestTLSClientThatDoesNotRead: a client that does not read its replies must be disconnected.
func TestTLSClientThatDoesNotRead(t *testing.T) {
	t.Parallel()
	n := startTLS(t, "tls-auth-clients", "no", "client-output-buffer-limit", "normal 0 200kb 1")
	c := n.dial()
	c.expect("set k "+strings.Repeat("x", 1<<20), "+OK")
	mute := n.dialTLS(n.config())
	mute.send(slices.Repeat([]string{"get k"}, 64)...)
	c.expect("strlen k", ":1048576")
	redistest.Eventually(t, "the client that does not read to be disconnected", func() bool { return clientCount(n.srv) == 1 })
}
