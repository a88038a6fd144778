package program

import (
	"crypto/tls"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestNoNodeAtAddress: a subcommand that finds no node must say how to name one. Only a simulated network may be asked for the default port.
func TestNoNodeAtAddress(t *testing.T) { harness.AlwaysSimulated(t, testNoNodeAtAddress) }

func testNoNodeAtAddress(t *harness.T) {
	for _, command := range []string{"status", "ping", "member list", "spread", "changes", "backup -"} {
		t.ExpectRun(1, command, "127.0.0.1:6379", "connection refused", "`redraft dev`, add -p 7001")
		out := t.ExpectRun(1, command+" -p 6379", "connection refused", "check that the node is running")
		if strings.Contains(out, "7001") {
			t.Errorf("%s suggests another port than the one that was given: %s", command, out)
		}
	}
}

// TestWrongPort: a subcommand that is given another port of a node must say which port it needs.
func TestWrongPort(t *testing.T) { harness.Simulated(t, testWrongPort) }

func testWrongPort(t *harness.T) {
	ports := t.FreePorts(2)
	http, sentinel := strconv.Itoa(ports[0]), strconv.Itoa(ports[1])
	p := t.NewNode("node", "--http-port", http, "--sentinel-port", sentinel)
	port, _ := strconv.Atoi(p.Port())
	cluster := strconv.Itoa(port + config.ClusterPortOffset)
	p.Args = append(p.Args, "--raft-port", cluster)
	p.Start().Ready()

	for _, command := range []string{"status", "ping", "ping -a password", "member list", "changes", "backup - --retries 0"} {
		t.ExpectRun(1, command+" -p "+http, "is an HTTP port", "client port")
		t.ExpectRun(1, command+" -p "+cluster, "cluster port, use its client port, probably "+p.Port())
	}
	for _, command := range []string{"status", "member list", "spread", "changes"} {
		t.ExpectRun(1, command+" -p "+sentinel, "is a Sentinel port", "such as "+p.Addr)
	}
	t.ExpectRun(1, "status --tls -p "+http, "is an HTTP port")
	t.ExpectRun(1, "ping --tls -p "+cluster, "probably "+p.Port())
	t.ExpectRun(1, "ping --tls --timeout 200ms -p "+p.Port(), "leave out --tls")
	t.ExpectRun(1, "status --tls --timeout 200ms -p "+p.Port(), "leave out --tls")
	for _, wrong := range []string{http, sentinel} {
		if out := t.ExpectRun(1, "status --wait 3s -p "+wrong); strings.Contains(out, "waiting") {
			t.Errorf("status waits for a port that cannot answer:\n%s", out)
		}
	}
}

// TestWrongTLSFlags: a subcommand that cannot use a TLS port must name the flag that is missing or wrong.
func TestWrongTLSFlags(t *testing.T) { harness.Simulated(t, testWrongTLSFlags) }

func testWrongTLSFlags(t *harness.T) {
	ca, otherCA := authority.New(t), authority.New(t)
	client, cert, key := harness.SecureClient(t, ca)
	otherCert, otherKey := otherCA.Issue(authority.Leaf{Name: "stranger"})
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		protocol := strings.Replace(tls.VersionName(version), " ", "v", 1)
		flags := append(harness.SecureFlags(ca, ca, "node"), "--tls-protocols", protocol)
		p := t.NewSecureNode(protocol, client, flags...).Start().Ready()
		for _, command := range []string{"status ", "ping "} {
			command += p.Addr
			trusting := command + " --tls --cacert " + ca.File
			t.ExpectRun(1, command, "add --tls")
			t.ExpectRun(1, command+" --tls --cacert "+otherCA.File, "with --cacert")
			t.ExpectRun(1, trusting, "add --cert and --key")
			t.ExpectRun(1, fmt.Sprintf("%s --cert %s --key %s", trusting, otherCert, otherKey), "the certificate in --cert")
			t.ExpectRun(0, fmt.Sprintf("%s --cert %s --key %s", trusting, cert, key))
		}
	}
}

// TestHostAndPort: subcommands must take host:port in -h, and as their argument unless they have other arguments or talk to two servers.
func TestHostAndPort(t *testing.T) { harness.Simulated(t, testHostAndPort) }

func testHostAndPort(t *harness.T) {
	p := t.NewNode("node", "--changes-keep-bytes", "16mb").Start().Ready()
	for command, want := range map[string]string{"status": "Healthy", "ping --ready": "READY", "member list": "leader",
		"changes --until-current": ""} {
		t.ExpectRun(0, command+" "+p.Addr, want)
		t.ExpectRun(0, command+" -h "+p.Addr, want)
	}
	t.ExpectRun(1, "status -p 1 "+p.Addr, "--port is 1")
	t.ExpectRun(1, "status "+p.Addr+" "+p.Addr, "unexpected argument")
	t.ExpectRun(1, "compare --with "+p.URL()+" "+p.Addr, "two servers")
	t.ExpectRun(1, p.Addr, "`redraft status "+p.Addr+"`")
}
