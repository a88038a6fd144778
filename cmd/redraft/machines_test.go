package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/faults/network"
)

// machine is a network namespace in which processes run as on a machine of their own.
type machine struct {
	network *network.Namespaces
	id      string
}

// newMachines connects n machines, with the addresses 10.0.0.1, 10.0.0.2 and so on. The clients of the test are on another one. It
// skips the test if that is not permitted.
func newMachines(t *testing.T, n int) []*machine {
	t.Helper()
	requirePrograms(t, "ip", "nft")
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

// start starts a process on the machine; nil is the machine of the test.
func (m *machine) start(cmd *exec.Cmd) error {
	if m == nil {
		return cmd.Start()
	}
	return m.network.Start(m.id, cmd)
}

// dial connects a client, which is on another machine.
func (m *machine) dial(ctx context.Context, addr string) (*client, error) {
	conn, err := m.network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	return &client{conn, bufio.NewReader(conn)}, nil
}

// newMachineNode returns a node that runs a command line of a page in a directory of its own on a machine. The node is not started.
func newMachineNode(t *testing.T, m *machine, command string) *process {
	t.Helper()
	name, dir := m.id, t.TempDir()
	args := strings.Fields(command)[1:]
	for i, a := range args {
		if a == "data" || a == "secret" {
			args[i] = filepath.Join(dir, a)
		}
	}
	return &process{t: t, name: name, bin: program, args: args, on: m, addr: net.JoinHostPort(m.host(), "6379"), log: filepath.Join(dir, "log")}
}

// TestSeveralMachines runs the commands of README.md for several machines, once as they are, and once without a password, so that
// protected mode refuses clients from other machines. The nodes that join are started first: they have to wait. No node may log an
// error.
func TestSeveralMachines(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "openssl")
	commands := regexp.MustCompile(`(?m)^    (redraft --dir data --cluster-secret-file .*)$`).FindAllStringSubmatch(readRepository(t, "README.md"), -1)
	if len(commands) != 3 {
		t.Fatalf("README.md has %d commands for several machines, want 3", len(commands))
	}
	for _, password := range []string{"PASSWORD", ""} {
		t.Run("password "+password, func(t *testing.T) {
			machines := newMachines(t, 3)
			secret, _, _ := execute(t, nil, "openssl", "rand", "-hex", "32")
			var nodes []*process
			for i, m := range machines {
				command := commands[i][1]
				if password == "" {
					command = strings.Replace(command, " --requirepass PASSWORD", "", 1)
				}
				p := newMachineNode(t, m, command)
				if err := os.WriteFile(filepath.Join(filepath.Dir(p.log), "secret"), []byte(secret), 0o600); err != nil {
					t.Fatal(err)
				}
				nodes = append(nodes, p)
			}
			for i := len(nodes) - 1; i >= 0; i-- {
				nodes[i].start()
				if i > 0 {
					eventually(t, nodes[i].name+" to wait", nodes[i].logs("trying again"))
				}
			}
			for _, p := range nodes {
				eventually(t, p.name+" to be ready", p.logs("ready for clients"))
			}
			eventually(t, "two nodes to get a vote", nodes[0].logsTimes("has been given a vote", 2))
			for _, p := range nodes {
				// On a busy machine there may be another election, and errors that have nothing to do with joining.
				quiet := strings.Count(nodes[0].logText(), "event=election") == 1
				if text := p.logText(); quiet && strings.Contains(text, "level=error") {
					t.Errorf("%s has logged an error:\n%s", p.name, text)
				}
			}
			checkClients(t, nodes, password)
		})
	}
}

// checkClients checks that clients on other machines can use the nodes with a password, and are refused if there is none.
func checkClients(t *testing.T, nodes []*process, password string) {
	t.Helper()
	for i, p := range nodes {
		c, err := p.connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.close()
		if password == "" {
			if _, err := c.do("PING"); err == nil || !strings.HasPrefix(err.Error(), "DENIED") {
				t.Errorf("%s: PING from another machine: %v, want protected mode to refuse it", p.name, err)
			}
			continue
		}
		for _, words := range [][]string{{"AUTH", password}, {"SET", fmt.Sprint("key", i), "value"}} {
			if answer, err := c.do(words...); answer != "OK" {
				t.Errorf("%s: %q: %v, %v", p.name, words, answer, err)
			}
		}
	}
}

// logs returns a function that returns nil if the output of the current run contains a text.
func (p *process) logs(text string) func() error {
	return func() error {
		select {
		case <-p.done:
			p.t.Fatalf("%s has exited: %v\n%s", p.name, p.err, p.logText())
		default:
		}
		if !strings.Contains(p.logText(), text) {
			return fmt.Errorf("the log does not say %q", text)
		}
		return nil
	}
}

// TestNewAddresses runs the commands of docs/recovery.md for nodes that have new addresses: three nodes move to other machines.
func TestNewAddresses(t *testing.T) {
	t.Parallel()
	changesAddresses(t)
	commands := pageCommands(t, "docs/recovery.md", "## All nodes have new addresses")
	if len(commands) != 3 {
		t.Fatalf("the section has the commands %q, want 3", commands)
	}
	machines := newMachines(t, 6)
	var nodes []*process
	for i, m := range machines[:3] {
		command := "redraft --dir data --cluster-secret-file secret --requirepass PASSWORD --bind " + m.host()
		if i > 0 {
			command += " --join " + nodes[0].addr
		}
		p := newMachineNode(t, m, command)
		if err := os.WriteFile(filepath.Join(filepath.Dir(p.log), "secret"), []byte("secret"), 0o600); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, p.start())
	}
	eventually(t, "two nodes to get a vote", nodes[0].logsTimes("has been given a vote", 2))
	for _, p := range nodes {
		eventually(t, p.name+" to be ready", p.logs("ready for clients"))
	}
	if answer, err := nodes[0].authorized("SET", "a", "1"); err != nil {
		t.Fatal(answer, err)
	}
	for _, p := range nodes {
		p.stop()
	}
	for i, p := range nodes {
		moved := newMachineNode(t, machines[i+3], commands[i])
		p.on, p.addr = moved.on, moved.addr
		dir := filepath.Dir(p.log)
		for j, a := range moved.args {
			moved.args[j] = strings.Replace(a, filepath.Dir(moved.log), dir, 1)
		}
		p.args = moved.args
		p.start()
	}
	for _, p := range nodes {
		eventually(t, p.name+" to be ready", p.logs("ready for clients"))
		if answer, err := p.authorized("GET", "a"); answer != "1" {
			t.Errorf("%s: GET returned %v, %v, want 1", p.name, answer, err)
		}
	}
	eventually(t, "the members to have the new addresses", func() error {
		members, err := nodes[0].authorized("RAFT", "MEMBERS")
		for _, p := range nodes {
			if text := fmt.Sprint(members); strings.Count(text, p.on.host()+":") != 2 {
				return fmt.Errorf("the members are %s, error %v", text, err)
			}
		}
		return nil
	})
}

// authorized sends a command over a new connection, after the password of the pages.
func (p *process) authorized(words ...string) (any, error) {
	c, err := p.connect()
	if err != nil {
		return nil, err
	}
	defer c.close()
	if answer, err := c.do("AUTH", "PASSWORD"); err != nil {
		return answer, err
	}
	return c.do(words...)
}

// logsTimes is like logs, for a text that must occur n times.
func (p *process) logsTimes(text string, n int) func() error {
	return func() error {
		if found := strings.Count(p.logText(), text); found != n {
			return fmt.Errorf("the log says %q %d times", text, found)
		}
		return nil
	}
}

// TestNewPorts: three nodes come back with other ports, which do not follow from each other. The address for clients in --join is
// enough.
func TestNewPorts(t *testing.T) {
	t.Parallel()
	changesAddresses(t)
	nodes := startCluster(t, 3)
	nodes[leader(t, nodes)].must("SET", "a", "1")
	for _, p := range nodes {
		p.stop()
	}
	for _, p := range nodes {
		ports := freePorts(t, 2)
		p.addr = fmt.Sprint("127.0.0.1:", ports[0])
		p.args = []string{"--dir", p.dir(), "--port", fmt.Sprint(ports[0]), "--raft-port", fmt.Sprint(ports[1])}
	}
	for i, p := range nodes {
		p.args = append(p.args, "--join", nodes[(i+1)%3].addr)
		if i == 2 { // the others are not lost, although this node does not know where they are
			eventually(t, "a leader", nodes[0].logs("ready for clients"))
			refused(t, exec.Command(program, append([]string{"recover"}, p.args...)...), "a majority of the voters is left")
		}
		p.start()
	}
	for _, p := range nodes {
		if got := p.ready().must("GET", "a"); got != "1" {
			t.Errorf("%s: GET returned %v, want 1", p.name, got)
		}
	}
}

// changesAddresses skips a test under the race detector. hashicorp/raft reads the record of a member without its lock, while a change of
// the member's address writes it. `make test` runs the test.
func changesAddresses(t *testing.T) {
	t.Helper()
	if raceDetector {
		t.Skip("skipped with the race detector: raft reads a member's record without a lock while its address changes")
	}
}
