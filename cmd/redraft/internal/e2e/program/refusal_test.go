package program

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// nodeArgs returns the command line of a node with its own ports and directory. The arguments are added at the end.
func nodeArgs(t *harness.T, args ...string) []string {
	t.Helper()
	return append(t.NewNode("refused").Args, args...)
}

// TestRefusedConfiguration: errors in the configuration must be found before any file is changed. --check-config must find the
// same errors.
func TestRefusedConfiguration(t *testing.T) { harness.Simulated(t, testRefusedConfiguration) }

func testRefusedConfiguration(t *harness.T) {
	open := t.WriteFile("open.conf", "bind 0.0.0.0\n")
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"--no-such-flag", "1"}, "redraft --help"},
		{[]string{"--port", "many"}, "--port"},
		{[]string{"--port", "65536"}, "between 0 and 65535"},
		{[]string{"--port", "60000"}, "--raft-port"},
		{[]string{"--port", "0"}, "--raft-port"},
		{[]string{"--plain-port", "7"}, "plain-port needs cluster-enabled"},
		{[]string{"--plain-port", "7", "--cluster-enabled", "yes", "--port", "0", "--raft-port", "8"}, "plain-port needs port"},
		{[]string{"--plain-port", "7", "--cluster-enabled", "yes", "--port", "7"}, "plain-port must differ"},
		{[]string{"--appendfsync", "sometimes"}, "always"},
		{[]string{"--rename-command", "FLUSHAL", ""}, "No such command"},
		{[]string{"--rename-command", "RAFT", ""}, "-raft"},
		{[]string{"--tls-port", "7", "--tls-cert-file", "no-such"}, "tls-key-file"},
		{[]string{"--tls-port", "7", "--tls-cert-file", "/no/such", "--tls-key-file", "/no/such"}, "tls-ca-cert-file"},
		{[]string{"--tls-port", "7", "--tls-auth-clients", "no", "--tls-cert-file", "/no/such", "--tls-key-file", "k"}, "/no/such"},
		{[]string{"--tls-replication", "yes"}, "tls-cluster"},
		{[]string{"--tls-protocols", "TLSv9"}, "TLSv1.3"},
		{[]string{"--tls-ciphersuites", "TLS_AES_128_GCM_SHA256"}, "TLS 1.3"},
		{[]string{"--save", "60"}, "save"},
		{[]string{"--join", "nowhere"}, "host:port"},
		{[]string{"no-such-file"}, "redraft help"},
		{[]string{t.WriteFile("directive.conf", "port 7000\nno-such-directive 1\n")}, "directive.conf:2"},
		{[]string{t.WriteFile("value.conf", "# all is well\nmaxclients none\n")}, "value.conf:2"},
		{[]string{t.WriteFile("quotes.conf", "requirepass \"half\n")}, "quotes.conf:1"},
		{[]string{t.WriteFile("one.conf", ""), "another.conf"}, "another.conf"},
		{[]string{"--bind", "0.0.0.0"}, "--cluster-secret"},
		{[]string{open}, "put the line `cluster-secret SECRET` into " + open},
		{[]string{"--bind", "*"}, "--cluster-secret"},
		{[]string{"--bind", "192.0.2.1", "127.0.0.1"}, "--cluster-secret"},
		{[]string{"--cluster-secret-file", "/no/such/file"}, "--cluster-secret-file"},
		{[]string{"--cluster-secret-file", t.WriteFile("empty", "\n")}, "empty"},
		{[]string{"--cluster-secret", "a", "--cluster-secret-file", "b"}, "one of them"},
	} {
		harness.Refused(t, c.args, c.want)
		harness.Refused(t, append(c.args, "--check-config"), c.want)
	}
}

// TestRefusedPlaces tests the errors for ports, directories and files that cannot be used.
func TestRefusedPlaces(t *testing.T) { harness.Processes(t, testRefusedPlaces) }

func testRefusedPlaces(t *harness.T) {
	t.NeedsRealTime("the errors of the kernel for ports and locks")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, taken, _ := net.SplitHostPort(l.Addr().String())
	harness.Refused(t, nodeArgs(t, "--port", taken), "in use", "--port")
	harness.Refused(t, nodeArgs(t, "--raft-port", taken), "in use", "--raft-port")
	harness.Refused(t, nodeArgs(t, "--http-port", taken), "in use", "--http-port")
	harness.Refused(t, nodeArgs(t, "--cluster-secret", "s", "--bind", "192.0.2.1"), "192.0.2.1", "--bind")
	harness.Refused(t, nodeArgs(t, "--dir", filepath.Join(t.WriteFile("file", ""), "below")), "--dir")
	harness.Refused(t, nodeArgs(t, "--logfile", "/no/such/directory/log"), "--logfile")
	harness.Refused(t, nodeArgs(t, "--unixsocket", "/no/such/directory/socket"), "--unixsocket")

	p := t.NewNode("used").Start().Ready()
	harness.Refused(t, nodeArgs(t, "--dir", p.Dir()), "another process", p.Dir(), "stop that one", "--dir")
	p.Stop()
	id, err := os.ReadFile(filepath.Join(p.Dir(), "node.json"))
	if err != nil {
		t.Fatal(err)
	}
	newer := strings.Replace(string(id), `"format": 1`, `"format": 99`, 1)
	if err := os.WriteFile(filepath.Join(p.Dir(), "node.json"), []byte(newer), 0o600); err != nil {
		t.Fatal(err)
	}
	harness.Refused(t, nodeArgs(t, "--dir", p.Dir()), "newer", "99", "start it with", "--dir")
}

// TestRefusedPermission tests the error for a directory in which the user may not write.
func TestRefusedPermission(t *testing.T) { harness.Processes(t, testRefusedPermission) }

func testRefusedPermission(t *harness.T) {
	t.NeedsRealTime("the user of a process")
	dir := filepath.Join(t.TempDir(), "closed")
	cmd := t.Command(t.Program(), nodeArgs(t, "--dir", dir)...)
	if err := os.Mkdir(dir, 0o500); err != nil {
		t.Fatal(err)
	}
	if os.Geteuid() == 0 {
		// Root can access everything. So the node runs as the user nobody, who needs access to the directories above.
		for at := filepath.Dir(dir); at != os.TempDir() && at != "/"; at = filepath.Dir(at) {
			if err := os.Chmod(at, 0o755); err != nil {
				t.Fatal(err)
			}
		}
		cmd.Path = filepath.Join(filepath.Dir(dir), "redraft") // that user may have no access to the repository
		if _, errs, status := t.Execute(nil, "install", t.Program(), cmd.Path); status != 0 {
			t.Fatal(errs)
		}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	}
	harness.RefusedCommand(t, cmd, dir, "permission", "--dir")
}

// waits starts a node that cannot join. It must log a text, and must not exit by itself.
func waits(t *harness.T, says string, args ...string) {
	t.Helper()
	p := t.NewNode("waiting", args...).Start()
	redistest.Eventually(t, "the node to say "+says, p.Logs(says))
	p.Stop()
}

// TestRefusedJoin tests the errors of nodes that a cluster does not accept.
func TestRefusedJoin(t *testing.T) { harness.Simulated(t, testRefusedJoin) }

func testRefusedJoin(t *harness.T) {
	p := t.NewNode("member", "--cluster-secret", "right", "--node-id", "first").Start().Ready()
	waits(t, "--cluster-secret SECRET", "--join", p.Addr, "--cluster-secret", "wrong")
	waits(t, "wrong cluster secret", "--join", p.Addr)
	second := t.NewNode("second", "--cluster-secret", "right", "--join", p.Addr, "--node-id", "second").Start().Ready()
	harness.AwaitVoters(t, p, 2)
	t.NewNode("refused", "--join", p.Addr, "--cluster-secret", "right", "--node-id", "second").RefusedWith(nil, "id", "use", "--node-id")
	t.NewNode("refused", "--join", p.Addr, "--cluster-secret", "right", "--node-id", "first").RefusedWith(nil, "node id first", "in use",
		"choose another --node-id")
	harness.AwaitVoters(t, second, 2)

	other := t.NewNode("other", "--cluster-secret", "right").Start().Ready()
	other.Must("SET", "a", "1")
	other.Stop()
	t.NewNode("refused", "--dir", other.Dir(), "--join", p.Addr, "--cluster-secret", "right").RefusedWith(nil, "another cluster",
		"holds keys (1)", "--join", "empty directory")

	p.Must("CONFIG", "SET", "requirepass", "pass")
	waits(t, "--masterauth", "--join", p.Addr, "--cluster-secret", "right")
	waits(t, "--masterauth", "--join", p.Addr, "--cluster-secret", "right", "--masterauth", "wrong")
	third := t.NewNode("third", "--cluster-secret", "right", "--masterauth", "pass", "--replicaof", "127.0.0.1", p.Port())
	third.Start().Ready()
	// The node has already joined, so it does not need the password any more.
	third.Args = append(third.Args, "--masterauth", "stale")
	third.Stop()
	third.Start().Ready()
	if _, err := third.Ask("PING"); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH") {
		t.Errorf("the new node does not require the cluster's password: %v", err)
	}
}

// TestRefusedParameters: a node must use the values of the cluster, and warn if its flags have different ones. A password that
// was changed only in the flags must be an error.
func TestRefusedParameters(t *testing.T) { harness.Simulated(t, testRefusedParameters) }

func testRefusedParameters(t *harness.T) {
	p := t.NewNode("node", "--requirepass", "first", "--hash-max-listpack-entries", "7").Start().Ready()
	c, err := p.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, words := range [][]string{{"AUTH", "first"}, {"CONFIG", "SET", "requirepass", "second"}, {"AUTH", "second"}} {
		if _, err := c.Do(words...); err != nil {
			t.Fatalf("%q: %v", words, err)
		}
	}
	if answer, err := c.Do("CONFIG", "GET", "hash-max-*-entries"); err != nil || !strings.Contains(fmt.Sprint(answer), " 7") {
		t.Errorf("CONFIG GET returned %v, %v, want the value 7", answer, err)
	}
	p.Stop()
	p.Start().Ready().Stop() // the flag is only outdated
	p.RefusedWith([]string{"--requirepass", "third"}, "requirepass", "CONFIG SET")
	p.Args = append(p.Args, "--requirepass", "second", "--hash-max-listpack-entries", "8")
	p.Start().Ready().Stop()
	if !strings.Contains(p.LogText(), "CONFIG SET hash-max-listpack-entries") {
		t.Errorf("the log has no warning about hash-max-listpack-entries:\n%s", p.LogText())
	}
}
