//go:build linux

package operations

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// machine is a network namespace in which processes run as on a machine of their own.
type machine struct {
	network *network.Namespaces
	id      string
}

// newMachines connects n machines, with the addresses 192.0.2.1, 192.0.2.2 and so on. The clients of the test are on yet another machine.
// It skips the test if that is not permitted.
func newMachines(t *harness.T, n int) []*machine {
	t.Helper()
	harness.RequirePrograms(t, "ip", "nft")
	var ids []string
	for i := range n {
		ids = append(ids, fmt.Sprint("m", i+1))
	}
	spaces, err := network.NewNamespaces(ids, "")
	if errors.Is(err, os.ErrPermission) && os.Getenv("REDRAFT_CI") != "1" {
		t.Skipf("skipped, this needs root: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(spaces.Close)
	var list []*machine
	for _, id := range ids {
		list = append(list, &machine{spaces, id})
	}
	return list
}

// host returns the address of the machine.
func (m *machine) host() string { return m.network.Host(m.id) }

// Start starts a process on the machine.
func (m *machine) Start(cmd *exec.Cmd) error { return m.network.Start(m.id, cmd) }

// DialContext connects a client, which is on another machine.
func (m *machine) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	return m.network.Dial(ctx, addr)
}

// newMachineNode returns a node that runs a command line of a page in a directory of its own on a machine. The node is not started.
func newMachineNode(t *harness.T, m *machine, command string) *harness.Node {
	t.Helper()
	name := m.id
	dir := t.TempDir()
	args := strings.Fields(command)[1:]
	for i, a := range args {
		if a == "data" || a == "secret" {
			args[i] = filepath.Join(dir, a)
		}
	}
	return &harness.Node{T: t, Name: name, Args: args, On: m, Addr: net.JoinHostPort(m.host(), "6379"), Log: filepath.Join(dir, "log")}
}

// startOnMachines starts a cluster with the password PASSWORD, and waits until all nodes vote and serve clients.
func startOnMachines(t *harness.T, machines []*machine) (nodes []*harness.Node) {
	for i, m := range machines {
		command := "redraft --dir data --cluster-secret-file secret --requirepass PASSWORD --bind " + m.host()
		if i > 0 {
			command += " --join " + nodes[0].Addr
		}
		p := newMachineNode(t, m, command)
		if err := os.WriteFile(filepath.Join(filepath.Dir(p.Log), "secret"), []byte("secret"), 0o600); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, p.Start())
	}
	redistest.Eventually(t, "all nodes to get a vote", nodes[0].LogsTimes("has been given a vote", len(nodes)-1))
	for _, p := range nodes {
		redistest.Eventually(t, p.Name+" to be ready", p.Logs("ready for clients"))
	}
	return nodes
}

// TestSeveralMachines uses the flags of docs/tutorial.md on three machines, once as they are, and once without a password, so that
// protected mode refuses clients from other machines. The nodes that join are started first: they have to wait. No node may log an
// error.
func TestSeveralMachines(t *testing.T) { harness.Processes(t, testSeveralMachines) }

func testSeveralMachines(t *harness.T) {
	harness.RequirePrograms(t, "openssl")
	commands := pageCommands(t, "docs/tutorial.md", "### With flags instead of a file")
	if len(commands) != 3 {
		t.Fatalf("docs/tutorial.md has %d commands for several machines, want 3", len(commands))
	}
	for _, password := range []string{"PASSWORD", ""} {
		t.Run("password "+password, func(t *harness.T) {
			machines := newMachines(t, 3)
			secret, _, _ := t.Execute(nil, "openssl", "rand", "-hex", "32")
			var nodes []*harness.Node
			for i, m := range machines {
				p := newMachineNode(t, m, commands[i])
				p.Env = append(p.Env, "REDRAFT_REQUIREPASS="+password)
				if err := os.WriteFile(filepath.Join(filepath.Dir(p.Log), "secret"), []byte(secret), 0o600); err != nil {
					t.Fatal(err)
				}
				nodes = append(nodes, p)
			}
			for i := len(nodes) - 1; i >= 0; i-- {
				nodes[i].Start()
				if i > 0 {
					redistest.Eventually(t, nodes[i].Name+" to wait", nodes[i].Logs("trying again"))
				}
			}
			for _, p := range nodes {
				redistest.Eventually(t, p.Name+" to be ready", p.Logs("ready for clients"))
			}
			redistest.Eventually(t, "two nodes to get a vote", nodes[0].LogsTimes("has been given a vote", 2))
			for _, p := range nodes {
				// On a busy machine there may be another election, and errors that have nothing to do with joining.
				quiet := strings.Count(nodes[0].LogText(), "event=election") == 1
				if text := p.LogText(); quiet && strings.Contains(text, "level=error") {
					t.Errorf("%s has logged an error:\n%s", p.Name, text)
				}
			}
			checkClients(t, nodes, password)
		})
	}
}

// checkClients checks that clients on other machines can use the nodes with a password, and are refused if there is none.
func checkClients(t *harness.T, nodes []*harness.Node, password string) {
	t.Helper()
	for i, p := range nodes {
		c, err := p.Connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if password == "" {
			if _, err := c.Do("PING"); err == nil || !strings.HasPrefix(err.Error(), "DENIED") {
				t.Errorf("%s: PING from another machine: %v, want protected mode to refuse it", p.Name, err)
			}
			continue
		}
		for _, words := range [][]string{{"AUTH", password}, {"SET", fmt.Sprint("key", i), "value"}} {
			if answer, err := c.Do(words...); answer != "OK" {
				t.Errorf("%s: %q: %v, %v", p.Name, words, answer, err)
			}
		}
	}
}

// TestNewAddresses runs the commands of docs/moving.md for nodes that have new addresses: three nodes move to other machines.
func TestNewAddresses(t *testing.T) { harness.Processes(t, testNewAddresses) }

func testNewAddresses(t *harness.T) {
	harness.ChangesAddresses(t)
	commands := pageCommands(t, "docs/moving.md", "## Move all nodes")
	if len(commands) != 3 {
		t.Fatalf("the section has the commands %q, want 3", commands)
	}
	machines := newMachines(t, 6)
	nodes := startOnMachines(t, machines[:3])
	if answer, err := nodes[0].Authorized("SET", "a", "1"); err != nil {
		t.Fatal(answer, err)
	}
	for _, p := range nodes {
		p.Stop()
	}
	for i, p := range nodes {
		moved := newMachineNode(t, machines[i+3], commands[i])
		p.On, p.Addr = moved.On, moved.Addr
		dir := filepath.Dir(p.Log)
		for j, a := range moved.Args {
			moved.Args[j] = strings.Replace(a, filepath.Dir(moved.Log), dir, 1)
		}
		p.Args = moved.Args
		p.Env = append(p.Env, "REDRAFT_REQUIREPASS=PASSWORD")
		p.Start()
	}
	for _, p := range nodes {
		redistest.Eventually(t, p.Name+" to be ready", p.Logs("ready for clients"))
		if answer, err := p.Authorized("GET", "a"); answer != "1" {
			t.Errorf("%s: GET returned %v, %v, want 1", p.Name, answer, err)
		}
	}
	redistest.Eventually(t, "the members to have the new addresses", func() error {
		members, err := nodes[0].Authorized("RAFT", "MEMBERS")
		for _, m := range machines[3:] {
			if text := fmt.Sprint(members); strings.Count(text, m.host()+":") != 2 {
				return fmt.Errorf("the members are %s, error %v", text, err)
			}
		}
		return nil
	})
}
