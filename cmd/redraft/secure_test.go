package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/identity"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// secureFlags returns the TLS flags of a node. Its certificate comes from issuer, and it trusts certificates from trusted.
func secureFlags(issuer, trusted *authority.Authority, name string) []string {
	cert, key := issuer.Issue(authority.Leaf{Name: name})
	return []string{"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", trusted.File,
		"--tls-cluster", "yes", "--tls-replication", "yes", "--cluster-secret", "the same on all nodes"}
}

// newSecureNode is like newNode, but the client port uses TLS. The test connects to it with config.
func newSecureNode(t *testing.T, name string, config *tls.Config, args ...string) *process {
	t.Helper()
	p := newNode(t, name)
	p.tls = config
	p.args[slices.Index(p.args, "--port")] = "--tls-port"
	p.args = append(append(p.args, "--port", "0"), args...)
	return p
}

// secureClient returns the TLS configuration of a client whose certificate comes from ca, and which trusts ca.
func secureClient(t *testing.T, ca *authority.Authority) (config *tls.Config, cert, key string) {
	t.Helper()
	cert, key = ca.Issue(authority.Leaf{Name: "client"})
	i, err := identity.Load(identity.Options{Own: identity.Pair{Cert: cert, Key: key}, CAFile: ca.File})
	if err != nil {
		t.Fatal(err)
	}
	return i.ClientConfig("localhost"), cert, key
}

// TestTLSCluster runs three nodes with TLS on all ports. Nodes with a certificate from another authority, and nodes that only
// have the secret, must not be able to join. The cluster must keep working while all certificates are renewed, and after the
// leader was killed.
func TestTLSCluster(t *testing.T) {
	requirePrograms(t, "redis-cli")
	ca, other := authority.New(t), authority.New(t)
	config, cert, key := secureClient(t, ca)
	nodes := []*process{newSecureNode(t, "node1", config, secureFlags(ca, ca, "node1")...).start()}
	for _, name := range []string{"node2", "node3"} {
		more := append(secureFlags(ca, ca, name), "--join", nodes[0].addr)
		nodes = append(nodes, newSecureNode(t, name, config, more...).start())
	}
	for _, p := range nodes {
		p.ready()
	}
	awaitVoters(t, nodes[0], 3)
	nodes[1].must("SET", "key", "value")
	for _, p := range nodes {
		p.expect([]string{"key"}, []string{"value"})
	}

	toolsOverTLS(t, nodes[0], ca.File, cert, key)
	testRejectedJoins(t, nodes, ca, other, config)
	renewCertificates(t, nodes, ca, config)

	lead := leader(t, nodes)
	nodes[lead].kill()
	rest := []*process{nodes[(lead+1)%3], nodes[(lead+2)%3]}
	leader(t, rest)
	rest[0].must("SET", "key", "another")
	nodes[lead].start().ready().expect([]string{"key"}, []string{"another"})
	agree(t, nodes)
}

// toolsOverTLS connects to a node with redis-cli and `redraft ping`, with valid and with missing certificates.
func toolsOverTLS(t *testing.T, p *process, ca, cert, key string) {
	t.Helper()
	with := []string{"--tls", "--cacert", ca, "--cert", cert, "--key", key}
	out, errs, status := execute(t, nil, "redis-cli", append(with, "-p", p.port(), "GET", "key")...)
	if status != 0 || out != "value\n" {
		t.Errorf("redis-cli printed %q and %q, status %d, want the value", out, errs, status)
	}
	out, _, status = execute(t, nil, "redis-cli", "--tls", "--cacert", ca, "-p", p.port(), "GET", "key")
	if status == 0 && strings.Contains(out, "value") {
		t.Errorf("redis-cli without a certificate got the value: %q", out)
	}
	out, _, _ = execute(t, nil, "redis-cli", "-p", p.port(), "GET", "key")
	if strings.Contains(out, "value") {
		t.Errorf("redis-cli without TLS got the value: %q", out)
	}
	ping := append([]string{"ping", "--port", p.port()}, with...)
	if out, errs, status := execute(t, nil, program, ping...); status != 0 || out != "PONG\n" {
		t.Errorf("redraft ping printed %q and %q, status %d, want PONG", out, errs, status)
	}
	for _, wrong := range [][]string{{"--tls"}, {"--tls", "--cacert", ca}, {"--cacert", ca}, {}} {
		if out, _, status := execute(t, nil, program, append([]string{"ping", "--port", p.port()}, wrong...)...); status == 0 {
			t.Errorf("redraft ping with the flags %q succeeded: %q", wrong, out)
		}
	}
}

// testRejectedJoins starts nodes with invalid credentials. None of them may join the cluster.
func testRejectedJoins(t *testing.T, nodes []*process, ca, other *authority.Authority, config *tls.Config) {
	t.Helper()
	plain := []string{"--cluster-secret", "the same on all nodes"}
	cert, key := other.Issue(authority.Leaf{Name: "impostor"})
	mixed := append(secureFlags(ca, ca, "mixed"), "--tls-client-cert-file", cert, "--tls-client-key-file", key)
	for _, c := range []struct {
		name, says string
		args       []string
	}{
		{"foreign", "certificate", secureFlags(other, other, "foreign")},
		{"unbelieved", "certificate", secureFlags(other, ca, "unbelieved")},
		{"impostor", "certificate", mixed},
		{"secret-alone", "trying again", plain},
	} {
		args := append(c.args, "--join", nodes[0].addr)
		p := newSecureNode(t, c.name, config, args...)
		if c.name == "secret-alone" {
			p = newNode(t, c.name, args...)
		}
		p.start()
		eventually(t, c.name+" to log why it cannot join", func() error {
			if said := p.logText(); !strings.Contains(said, "trying again") || !strings.Contains(said, c.says) {
				return fmt.Errorf("the log is %s", said)
			}
			return nil
		})
		p.kill()
	}
	awaitVoters(t, nodes[0], 3)
	if members := nodes[0].must("RAFT", "MEMBERS").([]any); len(members) != 3 {
		t.Errorf("the cluster has %d members, want 3", len(members))
	}
}

// renewCertificates replaces the certificate of each running node.
func renewCertificates(t *testing.T, nodes []*process, ca *authority.Authority, config *tls.Config) {
	t.Helper()
	serial := func(p *process) string {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", p.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	for _, p := range nodes {
		before := serial(p)
		cert, _ := ca.Issue(authority.Leaf{Name: p.name}) // this overwrites the old files
		p.must("CONFIG", "SET", "tls-cert-file", cert)
		if serial(p) == before {
			t.Errorf("%s still uses the old certificate", p.name)
		}
		if _, err := p.ask("CONFIG", "SET", "tls-key-file", filepath.Join(t.TempDir(), "missing")); err == nil ||
			!strings.Contains(err.Error(), "Unable to update TLS configuration") {
			t.Errorf("CONFIG SET with a missing key file: %v, want an error", err)
		}
	}
	nodes[0].must("SET", "renewed", "yes")
	for _, p := range nodes {
		p.expect([]string{"renewed"}, []string{"yes"})
	}
}

// TestTLSPortChanges: when the client port of a node changes, the other nodes must learn its new address.
func TestTLSPortChanges(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2)
	port := freePorts(t, 1)[0]
	nodes[1].must("CONFIG", "SET", "port", fmt.Sprint(port))
	former := nodes[1].addr
	nodes[1].addr = fmt.Sprintf("127.0.0.1:%d", port)
	shown := func(addr string) func() error {
		return func() error {
			if got := fmt.Sprint(nodes[0].must("RAFT", "MEMBERS")); !strings.Contains(got, addr) {
				return fmt.Errorf("the members are %s", got)
			}
			return nil
		}
	}
	eventually(t, "the new address to be known", shown(nodes[1].addr))
	if c, err := connect(former); err == nil {
		c.close()
		t.Error("the old port is still open")
	}
	nodes[1].stop()
	nodes[1].addr = former
	nodes[1].start().ready()
	eventually(t, "the original address to be known", shown(former))
}

// TestTLSInsteadOfSecret: if the cluster port is reachable from other machines, a cluster needs either certificates or a secret.
func TestTLSInsteadOfSecret(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "node"})
	files := []string{"--bind", "0.0.0.0", "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", ca.File, "--check-config"}
	if out, errs, status := execute(t, nil, program, append(files, "--tls-cluster", "yes")...); status != 0 {
		t.Errorf("the configuration with certificates was refused: %s%s", out, errs)
	}
	refused(t, exec.Command(program, append(files, "--tls-cluster", "no")...), "--tls-cluster", "--cluster-secret")
}

// TestDevTLS: `redraft dev --tls-port` must give each node a TLS port.
func TestDevTLS(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "dev"})
	dev, nodes := newDev(t, "--tls-port", fmt.Sprint(consecutivePorts(t, 3)), "--",
		"--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no")
	dev.start()
	for _, p := range nodes {
		p.done = dev.done
		p.ready()
		words := strings.Fields(fmt.Sprint(p.must("CONFIG", "GET", "tls-port")))
		port := strings.TrimRight(words[len(words)-1], "]")
		out, errs, status := execute(t, nil, program, "ping", "--tls", "--cacert", ca.File, "--port", port)
		if status != 0 {
			t.Errorf("redraft ping of %s at the TLS port %s failed: %q %q", p.name, port, out, errs)
		}
	}
	dev.stop()
}

// TestSecurityPage runs the commands that docs/security.md contains.
func TestSecurityPage(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "openssl", "redis-cli")
	page := readRepository(t, "docs/security.md")
	blocks := map[string][]string{}
	for _, m := range regexp.MustCompile("(?s)```(sh|conf)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		blocks[m[1]] = append(blocks[m[1]], m[2])
	}
	if len(blocks["sh"]) != 2 || len(blocks["conf"]) != 1 {
		t.Fatalf("docs/security.md has %d blocks of commands and %d of configuration, want 2 and 1", len(blocks["sh"]), len(blocks["conf"]))
	}
	dir := t.TempDir()
	inDir := func(script string) string {
		out, errs, status := execute(t, nil, "/bin/sh", "-ec", "cd "+dir+"\n"+script)
		if status != 0 {
			t.Fatalf("%s\n%s%s", script, out, errs)
		}
		return out
	}
	inDir(blocks["sh"][0])
	var nodes []*process
	for i := range 3 {
		name := fmt.Sprintf("node%d", i+1)
		p := newNode(t, name)
		conf := strings.NewReplacer("node1", name, " ca.crt", " "+filepath.Join(dir, "ca.crt"), "6379", p.port()).Replace(blocks["conf"][0])
		conf = strings.ReplaceAll(conf, " "+name, " "+filepath.Join(dir, name))
		ports := p.args[slices.Index(p.args, "--raft-port"):]
		p.args = append([]string{writeFile(t, name+".conf", conf)}, ports...)
		who, err := identity.Load(identity.Options{CAFile: filepath.Join(dir, "ca.crt"),
			Own: identity.Pair{Cert: filepath.Join(dir, "client.crt"), Key: filepath.Join(dir, "client.key")}})
		if err != nil {
			t.Fatal(err)
		}
		p.tls = who.ClientConfig("localhost")
		if i > 0 {
			p.args = append(p.args, "--join", nodes[0].addr)
		}
		nodes = append(nodes, p.start().ready())
	}
	awaitVoters(t, nodes[0], 3)
	script := strings.NewReplacer("6379", nodes[2].port(), "redraft ", program+" ").Replace(blocks["sh"][1])
	if got := inDir(script); got != "PONG\nPONG\n" {
		t.Errorf("the commands printed %q, want PONG twice", got)
	}
	nodes[0].must("CONFIG", "SET", "tls-cert-file", filepath.Join(dir, "node1.crt"))
}

// TestRecoverOverTLS: `redraft recover` must find the other nodes when they use TLS, and must not take nodes for lost that refuse it.
func TestRecoverOverTLS(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	config, _, _ := secureClient(t, ca)
	nodes := []*process{newSecureNode(t, "node1", config, secureFlags(ca, ca, "node1")...).start()}
	for _, name := range []string{"node2", "node3"} {
		more := append(secureFlags(ca, ca, name), "--join", nodes[0].addr)
		nodes = append(nodes, newSecureNode(t, name, config, more...).start())
	}
	awaitVoters(t, nodes[0].ready(), 3)
	nodes[2].ready().stop()
	args := append([]string{"recover"}, nodes[2].args...)
	refused(t, exec.Command(program, args...), "a majority of the voters is left")
	refused(t, exec.Command(program, append(args, "--cluster-secret", "another")...), "runs, and may have more data")
}
